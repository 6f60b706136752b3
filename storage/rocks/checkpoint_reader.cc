#include "storage/rocks/checkpoint_reader.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <xxhash.h>

#include <filesystem>
#include <fstream>
#include <map>

#include "storage/recovery/log_holes.h"
#include "storage/recovery/manifest.h"
#include "storage/recovery/store_opening.h"
#include "storage/recovery/synced_mark.h"
#include "storage/recovery/table_damage.h"
#include "storage/recovery/table_footer.h"
#include "storage/recovery/verdict.h"
#include "storage/rocks/checkpoints.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_scan.h"
#include "storage/rocks/rocks_status.h"

namespace torc::storage {
namespace {

namespace fs = std::filesystem;

// RocksDB would write its diary into the backup.
struct NoDiary : rocksdb::Logger {
  using Logger::Logv;
  void Logv(const char* /*format*/, va_list /*arguments*/) override {}
};

// All that was acknowledged before a backup began is in its tables. RocksDB would replay any newer
// log that it finds beside them, also that of another backup that was unpacked there before.
class WithoutLogs : public rocksdb::EnvWrapper {
 public:
  WithoutLogs() : EnvWrapper(env_with_checked_footers()) {}
  rocksdb::Status GetChildren(const std::string& dir, std::vector<std::string>* names) override {
    const rocksdb::Status listed = EnvWrapper::GetChildren(dir, names);
    std::erase_if(*names, [](const std::string& name) { return name.ends_with(".log"); });
    return listed;
  }
};

std::string name_of_store(const std::string& dir, CheckpointReader::Logs logs) {
  return (logs == CheckpointReader::Logs::kReplay ? "the store in " : "the backup in ") + dir;
}

Status read_only() {
  return {StatusCode::kUnsupported, "a backup cannot be written to"};
}

// Of RocksDB's files, by name. Backups of older versions have no list.
using Sizes = std::map<std::string, uintmax_t>;

Sizes read_sizes(const fs::path& dir) {
  Sizes sizes;
  std::ifstream list(dir / Checkpoints::kSizesFile);
  std::string name;
  for (uintmax_t bytes = 0; list >> name >> bytes;) sizes.emplace(name, bytes);
  return sizes;
}

Status damaged(const fs::path& dir, const std::string& what) {
  return {StatusCode::kCorruption, "the backup in " + dir.string() + " is damaged: " + what};
}

// RocksDB takes a file that has lost its end for one that was being written, and opens an older
// state.
Status check_sizes(const fs::path& dir, const Sizes& sizes) {
  for (const auto& [name, bytes] : sizes) {
    std::error_code error;
    const uintmax_t found = fs::file_size(dir / name, error);
    if (found == bytes) continue;
    return damaged(dir, name + " had " + std::to_string(bytes) + " bytes, and " +
                            (error ? "is missing" : "has " + std::to_string(found)));
  }
  return {};
}

// It does the same when the last records of the manifest are zeros, or one has a wrong length.
Status check_tables(const fs::path& dir, Sizes sizes, rocksdb::DB& db) {
  std::vector<rocksdb::LiveFileMetaData> tables;
  db.GetLiveFilesMetaData(&tables);
  for (const rocksdb::LiveFileMetaData& table : tables) sizes.erase(table.relative_filename);
  for (const auto& [name, bytes] : sizes) {
    if (name.ends_with(".sst")) return damaged(dir, "its MANIFEST does not name " + name);
  }
  return {};
}

class ReadOnlyEngine final : public Engine {
 public:
  ReadOnlyEngine(std::unique_ptr<LogHoles> holes, ReadOnlyRocks store)
      : holes_(std::move(holes)), store_(std::move(store)) {}

  std::vector<Result<std::optional<std::string>>> multi_get(
      std::span<const std::string> keys) override {
    std::vector<Result<std::optional<std::string>>> results;
    for (const std::string& key : keys) {
      std::string value;
      const rocksdb::Status found = db_->Get(rocksdb::ReadOptions(), key, &value);
      if (found.ok()) {
        results.emplace_back(std::move(value));
      } else if (found.IsNotFound()) {
        results.emplace_back(std::nullopt);
      } else {
        results.emplace_back(std::unexpected(from_rocks(found)));
      }
    }
    return results;
  }
  using Engine::scan;
  Status scan(std::string_view begin, std::string_view end, const Visitor& visit,
              const Snapshot* /*at*/) override {
    // RocksDB reads ahead as far as a scan proves long. A fixed size is paid for each partition.
    return scan_.run(rocksdb::ReadOptions(), begin, end, visit);
  }
  std::vector<std::string> keys_in_gap(std::string_view begin, std::string_view end,
                                       size_t count) override {
    return keys_table_by_table(*db_, begin, end, count);
  }
  std::shared_ptr<const Snapshot> snapshot() override { return std::make_shared<Snapshot>(); }
  uint64_t approximate_bytes(std::string_view, std::string_view) override { return 0; }
  // A store without any log opens, whatever that held. `ldb repair` leaves SYNCED as it was.
  std::string damage() override {
    const std::string& dir = db_->GetName();
    const auto mark = SyncedMark::read(fs::path(dir) / kSyncedFile).value_or(std::nullopt);
    const uint64_t last = db_->GetLatestSequenceNumber();
    if (mark <= last || is_repaired_by_hand(dir).value_or(false)) return {};
    return short_log_words(dir, last, *mark);
  }

  Status write(std::span<const Mutation>, bool) override { return read_only(); }
  Status sync() override { return read_only(); }
  Status delete_range(std::string_view, std::string_view, bool) override { return read_only(); }

 private:
  const std::unique_ptr<LogHoles> holes_;  // the options of the store point to it
  const ReadOnlyRocks store_;
  rocksdb::DB* const db_ = &store_.db();
  RocksScan scan_{*db_};
};

// Has the logs replayed as by a daemon's start. An error where that would find writes missing.
Result<std::unique_ptr<LogHoles>> replay_logs(const std::string& dir, rocksdb::Options& options) {
  options.env = env_with_checked_footers();
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  const auto found = examine_store(dir, options);
  if (!found) return std::unexpected(found.error());
  if (found->verdict >= Verdict::kBehind)
    return std::unexpected(Status(StatusCode::kCorruption, found->words));
  return replay_as_examined(*found, options);
}

}  // namespace

Result<std::unique_ptr<Engine>> CheckpointReader::open(const std::string& dir, Logs logs,
                                                       int open_files_max) {
  const std::string called = name_of_store(dir, logs);
  const auto format = read_format(dir);
  if (!format) return std::unexpected(format.error());
  if (!*format) {
    return std::unexpected(Status(StatusCode::kInvalidArgument, "there is no backup in " + dir));
  }
  if (Status known = check_format(called, **format); !known.ok())
    return std::unexpected(std::move(known));
  return open_any_format(dir, logs, open_files_max);
}

Result<std::unique_ptr<Engine>> CheckpointReader::open_any_format(const std::string& dir, Logs logs,
                                                                  int open_files_max) {
  const std::string called = name_of_store(dir, logs);
  const Sizes sizes = read_sizes(dir);
  if (Status whole = check_sizes(dir, sizes); !whole.ok()) return std::unexpected(std::move(whole));
  if (Status ordered = check_manifest(dir); !ordered.ok())
    return std::unexpected(std::move(ordered));
  static WithoutLogs env;
  rocksdb::Options options;
  options.env = &env;
  options.max_open_files = open_files_max;
  options.info_log = std::make_shared<NoDiary>();
  Result<std::unique_ptr<LogHoles>> holes;
  if (logs == Logs::kReplay && log_bytes(dir) > 0) holes = replay_logs(dir, options);
  if (!holes) return std::unexpected(holes.error());
  ReadOnlyRocks store;
  if (const Status opened = from_rocks(store.open(options, dir)); !opened.ok())
    return std::unexpected(
        Status(opened.code(), called + " cannot be opened: " + opened.message()));
  if (Status whole = check_tables(dir, sizes, store.db()); !whole.ok())
    return std::unexpected(std::move(whole));
  return std::make_unique<ReadOnlyEngine>(*std::move(holes), std::move(store));
}

bool CheckpointReader::is_backup(const std::string& dir) {
  // A store that an older version has opened there has a synced mark.
  std::error_code error;
  return fs::exists(fs::path(dir) / Checkpoints::kAboutFile, error) &&
         fs::exists(fs::path(dir) / "CURRENT", error) &&
         !fs::exists(fs::path(dir) / kSyncedFile, error);
}

bool CheckpointReader::is_whole(const std::string& dir) {
  const auto format = read_format(dir);
  return format && *format && is_backup(dir) && about(dir) &&
         check_sizes(dir, read_sizes(dir)).ok();
}

bool CheckpointReader::has_sizes(const std::string& dir) {
  std::string sizes;
  const fs::path path = fs::path(dir) / Checkpoints::kSizesFile;
  return rocksdb::ReadFileToString(rocksdb::Env::Default(), path, &sizes).ok() &&
         sizes.contains("MANIFEST-") && sizes.ends_with('\n');
}

Result<std::string> CheckpointReader::about(const std::string& dir) {
  const fs::path path = fs::path(dir) / Checkpoints::kAboutFile;
  std::string about;
  const rocksdb::Status read =
      rocksdb::ReadFileToString(rocksdb::Env::Default(), path.string(), &about);
  if (!read.ok()) {
    return std::unexpected(Status(StatusCode::kInvalidArgument,
                                  "there is no backup in " + dir + ", as `torc backup` makes one" +
                                      (read.IsPathNotFound() ? "" : ": " + read.ToString())));
  }
  std::string sum;
  const fs::path sum_path = fs::path(dir) / Checkpoints::kAboutSumFile;
  if (rocksdb::ReadFileToString(rocksdb::Env::Default(), sum_path, &sum).ok() &&
      sum != checksum_of(about)) {
    return std::unexpected(damaged(dir, "its file ABOUT does not have the checksum in ABOUT.sum"));
  }
  return about;
}

std::string CheckpointReader::checksum_of(const std::string& about) {
  return std::to_string(XXH3_64bits(about.data(), about.size())) + "\n";
}

}  // namespace torc::storage

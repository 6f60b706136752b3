#include "storage/recovery/store_opening.h"

#include <rocksdb/env.h>
#include <rocksdb/listener.h>
#include <rocksdb/transaction_log.h>

#include <algorithm>
#include <fstream>
#include <limits>
#include <memory>

#include "storage/engine.h"
#include "storage/recovery/damaged_log.h"
#include "storage/recovery/log_holes.h"
#include "storage/recovery/manifest.h"
#include "storage/recovery/special_files.h"
#include "storage/recovery/synced_mark.h"
#include "storage/recovery/table_damage.h"
#include "storage/rocks/background_jobs.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/store_files.h"

namespace torc::storage {
namespace {

namespace fs = std::filesystem;

rocksdb::Status open_and_close(const rocksdb::Options& options, const std::string& dir) {
  std::unique_ptr<rocksdb::DB> db;
  return open_rocks(options, dir, db);
}

// Puts the file into the directory `trial`. As a copy, if the file system has no hard links or
// forbids this one.
Status link_into(const fs::path& trial, const fs::path& file) {
  const fs::path link = trial / file.filename();
  std::error_code error;
  fs::remove(link, error);  // the first log of every store has the same name
  fs::create_hard_link(fs::canonical(file, error), link, error);
  if (error) fs::copy_file(file, link, error);
  if (!error) return {};
  return {StatusCode::kIoError, "cannot read " + file.string() + ", or copy it to " +
                                    trial.string() + ": " + error.message()};
}

Status link_logs(const fs::path& dir, const fs::path& trial) {
  const auto logs = list_files(dir, ".log");
  if (!logs) return logs.error();
  for (const fs::path& log : *logs) {
    if (is_missing(log)) continue;
    if (Status linked = link_into(trial, log); !linked.ok()) return linked;
  }
  return {};
}

// Links to the logs in the new store `trial`, which replays them when it is opened again.
Result<bool> replay(const fs::path& dir, const fs::path& trial, const rocksdb::Options& options) {
  Status status = from_rocks(open_and_close(options, trial));
  if (status.ok()) status = link_logs(dir, trial);
  if (!status.ok()) return std::unexpected(status);
  const rocksdb::Status replayed = open_and_close(options, trial);
  if (replayed.IsIOError()) return std::unexpected(from_rocks(replayed));
  return replayed.ok();
}

// All of the store in `dir` but its tables, in the new directory `trial`.
Status link_store(const fs::path& dir, const fs::path& trial, const std::string& manifest) {
  std::error_code error;
  fs::create_directory(trial, error);
  if (error)
    return {StatusCode::kIoError, "cannot create " + trial.string() + ": " + error.message()};
  // Older versions and ldb write manifests without the id of the store.
  fs::copy_file(dir / "IDENTITY", trial / "IDENTITY", error);
  for (const fs::path& file : {dir / "CURRENT", dir / manifest}) {
    if (Status linked = link_into(trial, file); !linked.ok()) return linked;
  }
  return link_logs(dir, trial);
}

// How the tables in a directory differ from those that its manifest lists.
struct TableDifference {
  std::vector<fs::path> missing;
  std::vector<fs::path> unlisted;
};

Result<TableDifference> compare_tables(const fs::path& dir, rocksdb::DB& db) {
  const auto tables = list_files(dir, ".sst");
  if (!tables) return std::unexpected(tables.error());
  std::set<fs::path> listed = tables_of(db);
  TableDifference difference;
  for (const fs::path& table : *tables) {
    if (listed.erase(table.filename()) == 0) difference.unlisted.push_back(table.filename());
  }
  difference.missing.assign(listed.begin(), listed.end());
  return difference;
}

// Why writes are missing. Follows the path of the manifest.
std::string cause_of_loss(const std::string& manifest, const TableDifference& tables) {
  if (manifest == kFirstManifest)
    return " does not list all tables: ldb repair has failed, or was cut off";
  if (tables.missing.empty() || tables.unlisted.empty())
    return " has lost its end, or a log is gone: acknowledged writes are missing";
  return " has lost its end, or the table " + tables.missing.front().string() +
         " is gone: put that back if you can. Opening would delete unlisted tables, as " +
         tables.unlisted.front().string();
}

// `db` has replayed no log: it ends where the tables end that its manifest lists.
Result<bool> has_lost_writes(const fs::path& dir, rocksdb::DB& db, const TableDifference& tables) {
  const bool has_unlisted = !tables.unlisted.empty();
  if (has_unlisted && !tables.missing.empty()) return true;
  // A crash can leave tables that are not listed yet. Then the logs still have all that is in them.
  rocksdb::VectorLogPtr logs;
  if (const rocksdb::Status sorted = db.GetSortedWalFiles(logs); !sorted.ok()) {
    if (sorted.IsCorruption()) return has_unlisted;
    return std::unexpected(Status(StatusCode::kIoError, sorted.ToString()));
  }
  // An old log can be left over, as in a directory that was copied twice.
  const uint64_t oldest_needed = oldest_needed_log(db);
  std::erase_if(logs, [&](const auto& log) { return log->LogNumber() < oldest_needed; });
  const uint64_t last = db.GetLatestSequenceNumber();
  if (!logs.empty()) return logs.front()->StartSequence() > last + 1;
  // Just after a flush they are empty. Without a mark nothing says that these tables may go.
  const auto mark = SyncedMark::read(dir / kSyncedFile);
  if (!mark) return std::unexpected(mark.error());
  return has_unlisted && mark->value_or(UINT64_MAX) > last;
}

// A crash can leave tables that are not listed, but never a manifest that falls short of its mark.
Result<std::optional<LostWrites>> find_lost_records(const fs::path& manifest,
                                                    const TableDifference& tables) {
  const fs::path dir = manifest.parent_path();
  const auto mark = SyncedMark::read_manifest(dir / kSyncedFile);
  if (!mark) return std::unexpected(mark.error());
  const Result<bool> has_lost = has_lost_records(manifest, *mark);
  if (!has_lost) return std::unexpected(has_lost.error());
  // `ldb repair` numbers its manifests anew.
  if (!*has_lost || is_repaired_by_hand(dir).value_or(false)) return {};
  const std::string words = manifest.string() + " has lost records";
  if (tables.unlisted.empty()) return LostWrites{words + ": tables may be missing"};
  return LostWrites{
      words + ". Opening would delete unlisted tables, as " + tables.unlisted.front().string(),
      LostWrites::kInTables};
}

struct ReplayedTables : rocksdb::EventListener {
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& table) override {
    if (table.reason == rocksdb::TableFileCreationReason::kRecovery && table.status.ok())
      paths.push_back(table.file_path);
  }
  std::vector<std::string> paths;
};

// As rocksdb::DB::Open. If that fails, it deletes the tables that it has made of the logs so far:
// each attempt would leave more of them, and `ldb repair` fails on two with the same writes.
rocksdb::Status open_or_clean_up(rocksdb::Options options, const std::string& dir,
                                 std::unique_ptr<rocksdb::DB>& db) {
  const auto tables = std::make_shared<ReplayedTables>();
  options.listeners.push_back(tables);
  const auto manifest = read_current(dir);
  const rocksdb::Status opened = open_rocks(options, dir, db);
  // A new manifest lists them, and then the logs may be gone.
  if (opened.ok() || !manifest || read_current(dir) != manifest) return opened;
  std::error_code error;
  for (const std::string& path : tables->paths) fs::remove(path, error);
  return opened;
}

// Whether the logs of a store that does not open can be replayed whole, so that the damage must be
// in a table. Tries it in a store of its own, below `dir`. `damaged` as by damaged_log_in().
Result<bool> are_logs_whole(const std::string& dir, rocksdb::Options options,
                            std::string* damaged = nullptr) {
  const fs::path trial = fs::path(dir) / "log-trial";
  std::error_code error;
  fs::remove_all(trial, error);
  options.create_if_missing = true;
  options.listeners.clear();
  // What is replayed stays in memory, and is then forgotten.
  options.write_buffer_size = size_t{1} << 30;
  options.avoid_flush_during_recovery = true;
  options.avoid_flush_during_shutdown = true;
  Result<bool> whole = replay(dir, trial, options);
  if (damaged != nullptr) *damaged = damaged_log_in(trial);
  fs::remove_all(trial, error);
  return whole;
}

// Whether the first log from the number `oldest` on is empty, or begins with zeros. RocksDB skips
// those without an error.
bool logs_begin_unwritten(const fs::path& dir, uint64_t oldest) {
  std::vector<fs::path> logs = files_of(dir, ".log");
  std::erase_if(logs, [&](const fs::path& log) { return number_of_log(log) < oldest; });
  if (logs.empty()) return false;
  std::ifstream log = open_to_read(std::ranges::min(logs, {}, number_of_log));
  uint64_t first = 0;
  log.read(reinterpret_cast<char*>(&first), sizeof first);
  return log.is_open() && !log.bad() && first == 0;
}

std::string where_logs_end(const std::string& dir) {
  const std::vector<fs::path> logs = files_of(dir, ".log");
  if (logs.empty()) return ", and no *.log is left";
  return " after the end of " + std::ranges::max(logs, {}, number_of_log).filename().string();
}

LostWrites foreign_log(const std::string& dir, const fs::path& log, const std::string& manifest) {
  return {.words = "data directory " + dir + " holds files of two stores: " +
                   log.filename().string() + " does not belong to " + manifest +
                   ". Move out what was copied here, and put back what it replaced. " +
                   std::string(kDamageAdvice),
          .kind = LostWrites::kForeignLog};
}

// As find_lost_writes(), with the store locked. Makes the directory `trial`.
Result<std::optional<LostWrites>> try_reading(const fs::path& dir, const fs::path& trial,
                                              rocksdb::Options options, LogHoles& holes) {
  const auto manifest = read_current(dir);
  if (!manifest) return std::unexpected(read_error(dir / "CURRENT"));
  if (!manifest->starts_with("MANIFEST-") || is_missing(dir / *manifest)) return {};
  if (const Status ordered = check_manifest(dir); !ordered.ok()) {
    if (ordered.code() != StatusCode::kCorruption) return std::unexpected(ordered);
    return LostWrites{ordered.message(), LostWrites::kInTables};
  }
  if (Status linked = link_store(dir, trial, *manifest); !linked.ok())
    return std::unexpected(linked);

  LogEnd log_end;
  rocksdb::Options reading = options;
  reading.create_if_missing = false;
  reading.paranoid_checks = false;  // whether the tables can be read is not the question
  reading.db_paths = {{dir, std::numeric_limits<uint64_t>::max()}};
  reading.wal_filter = &log_end;
  ReadOnlyRocks store;
  if (Status read = from_rocks(store.open(reading, trial)); !read.ok()) {
    if (read.code() == StatusCode::kCorruption) return {};
    return std::unexpected(std::move(read));
  }
  rocksdb::DB& db = store.db();
  holes.note_tables_end(db.GetLatestSequenceNumber());
  // `ldb repair` begins with a manifest that has a new id.
  if (const auto log = log_end.log_of_another(db); log && *manifest != kFirstManifest)
    return foreign_log(dir, *log, *manifest);
  const auto tables = compare_tables(dir, db);
  if (!tables) return std::unexpected(tables.error());
  const Result<bool> has_lost = has_lost_writes(dir, db, *tables);
  if (!has_lost) return std::unexpected(has_lost.error());
  if (*has_lost) {
    LostWrites lost{(dir / *manifest).string() + cause_of_loss(*manifest, *tables),
                    tables->unlisted.empty() ? LostWrites::kGone : LostWrites::kInTables};
    // A log whose first entry is damaged seems to begin too late.
    options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
    std::string name;
    const bool is_damaged = !are_logs_whole(dir, options, &name).value_or(true);
    if (is_damaged && !name.empty())
      lost.words = (dir / name).string() + " is damaged: acknowledged writes are missing";
    const bool is_torn_tail = holes.are_synced_in_tables() &&
                              (tables->missing.empty() || tables->unlisted.empty()) &&
                              (is_damaged || logs_begin_unwritten(dir, oldest_needed_log(db)));
    if (!is_torn_tail) return lost;
  }
  if (auto lost = find_lost_records(dir / *manifest, *tables); !lost || *lost) return lost;
  const uint64_t last = std::max(db.GetLatestSequenceNumber(), log_end.number());
  if (last >= holes.synced()) return {};
  const Result<bool> are_whole = are_logs_whole(dir, options);
  if (!are_whole) return std::unexpected(are_whole.error());
  if (!*are_whole) return {};
  return LostWrites{short_log_words(dir, last, holes.synced()) + where_logs_end(dir)};
}

}  // namespace

Status check_before_opening(const std::string& dir, std::optional<uint32_t> format) {
  if (const Status known = format ? check_format("data directory " + dir, *format) : Status();
      !known.ok()) {
    return {known.code(),
            known.message() +
                ": run the version that wrote it. If that is this one, its file FORMAT is damaged"};
  }
  if (Status status = check_room_to_open(dir); !status.ok()) return status;
  std::error_code error;
  if (format || fs::exists(fs::path(dir) / "CURRENT", error)) return {};
  const Result<bool> has_part = has_part_of_store(dir);
  if (!has_part) return has_part.error();
  if (!*has_part) return {};
  return {StatusCode::kCorruption, "data directory " + dir +
                                       " holds a part of a store, as when it is still being "
                                       "copied: a new store would delete it. " +
                                       std::string(kDamageAdvice)};
}

Result<std::unique_ptr<rocksdb::DB>> open_db(rocksdb::Options options, const std::string& dir,
                                             LogHoles& holes,
                                             const std::shared_ptr<TableDamage>& damage,
                                             const std::shared_ptr<BackgroundJobs>& jobs) {
  options.listeners.push_back(damage);  // first: it takes back errors that `jobs` would end at
  options.listeners.push_back(jobs);
  std::unique_ptr<rocksdb::DB> db;
  const auto open = [&] { return open_or_clean_up(options, dir, db); };
  rocksdb::Status opened = holes.open_to_torn_tail(options, open);
  if (opened.IsCorruption()) {
    std::string damaged_log;
    const Result<bool> are_whole = are_logs_whole(dir, options, &damaged_log);
    if (!are_whole)
      return std::unexpected(Status(StatusCode::kIoError, are_whole.error().message()));
    if (!*are_whole && !holes.has_reached_mark())
      return std::unexpected(explain_damage(dir, from_rocks(opened), damaged_log));
    damage->note(from_rocks(opened).message());
    // RocksDB then ignores damaged logs and failed writes, too, until the store is closed.
    // LogHoles, TornLog and BackgroundJobs make up for that.
    options.paranoid_checks = false;
    holes.stop_at_damage();
    opened = open();
  }
  if (opened.ok()) return db;
  if (is_lock_refused(opened)) return std::unexpected(in_use(dir, opened));
  // RocksDB also calls it an invalid argument when the file is there, and cannot be read.
  if (!options.create_if_missing && opened.IsInvalidArgument() &&
      is_missing(fs::path(dir) / "CURRENT")) {
    const std::string words =
        "data directory " + dir + " has lost its store (" + from_rocks(opened).message() + "). ";
    return std::unexpected(Status(StatusCode::kCorruption, words + std::string(kDamageAdvice)));
  }
  return std::unexpected(explain_damage(dir, from_rocks(opened)));
}

void delete_replayed_logs(rocksdb::DB& db) {
  const uint64_t current = current_log(db).value_or(0);
  std::error_code error;
  for (const fs::path& log : files_of(db.GetName(), ".log")) {
    if (number_of_log(log) < current) fs::remove(log, error);
  }
}

Result<std::optional<LostWrites>> find_lost_writes(const std::string& dir,
                                                   const rocksdb::Options& options,
                                                   LogHoles& holes) {
  if (is_missing(fs::path(dir) / "CURRENT")) return {};
  // Another process that has the store open would change it meanwhile.
  rocksdb::FileLock* lock = nullptr;
  if (const auto locked = options.env->LockFile(fs::path(dir) / "LOCK", &lock); !locked.ok())
    return std::unexpected(is_lock_refused(locked) ? in_use(dir, locked) : from_rocks(locked));
  const fs::path trial = fs::path(dir) / "manifest-trial";
  std::error_code error;
  fs::remove_all(trial, error);
  auto lost = try_reading(dir, trial, options, holes);
  fs::remove_all(trial, error);
  options.env->UnlockFile(lock);
  return lost;
}

std::string short_log_words(const std::string& dir, uint64_t last, uint64_t synced) {
  return "data directory " + dir + " has lost writes that were synced: the last " +
         std::to_string(synced - last) + " log entries are missing";
}

}  // namespace torc::storage

#include "storage/recovery/store_opening.h"

#include "storage/engine/engine.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/store_files.h"

namespace torc::storage {
namespace {

namespace fs = std::filesystem;

// Opening puts what the logs hold into tables. If that is nothing, RocksDB keeps them, and the next
// start would end its replay at the hole that this one has accepted.
void delete_replayed_logs(rocksdb::DB& db) {
  const uint64_t current = current_log(db).value_or(0);
  std::error_code error;
  for (const fs::path& log : files_of(db.GetName(), ".log")) {
    if (number_of_log(log) < current) fs::remove(log, error);
  }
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

Status refusal_of(const std::string& dir, const Examination& found) {
  std::string words = found.words + ". " + std::string(kDamageAdvice);
  if (found.verdict == Verdict::kUnreadable) {
    words +=
        ". Or try `ldb repair` on a copy and, if that fails, `torc salvage`: see "
        "docs/SALVAGE.md";
  } else if (has_records(dir)) {
    words += ". " + accept_loss_advice(dir);
  }
  return {StatusCode::kCorruption, words};
}

std::unique_ptr<LogHoles> replay_as_examined(const Examination& found, rocksdb::Options& options) {
  auto holes = std::make_unique<LogHoles>(found.tables_end);
  options.wal_filter = holes.get();
  // A damaged record that is skipped leaves a hole, at which the replay ends.
  if (!found.log_error.empty())
    options.wal_recovery_mode = rocksdb::WALRecoveryMode::kSkipAnyCorruptedRecords;
  return holes;
}

Result<std::vector<fs::path>> keep_doubtful_files(const std::string& dir,
                                                  const Examination& found) {
  std::vector<fs::path> kept;
  std::error_code error;
  for (const fs::path& table : found.doubtful_tables) {
    // RocksDB uses the number again, so a start that was cut off can have kept another such table.
    fs::path name = table.string() + ".kept";
    while (fs::exists(fs::symlink_status(name, error)))
      name.replace_filename("0" + name.filename().string());
    fs::rename(table, kept.emplace_back(name), error);
    if (error) {
      return std::unexpected(Status(
          StatusCode::kIoError,
          "cannot rename " + table.string() + " to " + name.string() + ": " + error.message()));
    }
  }
  if (found.verdict != Verdict::kBehind) return kept;
  for (const fs::path& log : files_of(dir, ".log")) {
    if (fs::is_empty(log, error)) continue;
    const fs::path name = log.string() + ".kept";
    fs::create_hard_link(log, name, error);
    if (!error) kept.push_back(name);
  }
  return kept;
}

Result<std::unique_ptr<rocksdb::DB>> open_db(rocksdb::Options options, const std::string& dir,
                                             const Examination& found) {
  // RocksDB then ignores failed writes, too, until the store is closed. TornLog and BackgroundJobs
  // make up for that.
  if (!found.table_error.empty()) options.paranoid_checks = false;
  std::unique_ptr<rocksdb::DB> db;
  const rocksdb::Status opened = open_rocks(options, dir, db);
  if (is_lock_refused(opened)) return std::unexpected(in_use(dir, opened));
  if (!opened.ok()) return std::unexpected(opening_error(dir, from_rocks(opened)));
  if (db->GetLatestSequenceNumber() < found.end) {
    return std::unexpected(opening_error(
        dir, {StatusCode::kCorruption, "its logs have read differently the second time"}));
  }
  delete_replayed_logs(*db);
  return db;
}

Status opening_error(const std::string& dir, Status error) {
  if (error.code() != StatusCode::kCorruption) return error;
  const std::string advice(kDamageAdvice);
  if (error.message().contains(kBadSectorWords))
    return {StatusCode::kIoError, error.message() + ". This may pass. " + advice};
  return {error.code(),
          "data directory " + dir + " is damaged (" + error.message() + "). " + advice};
}

}  // namespace torc::storage

#include "storage/recovery/torn_log.h"

#include <string>

#include "storage/rocks/memtables.h"
#include "storage/rocks/process_end.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/store_files.h"

namespace torc::storage {

Status TornLog::note_write(const rocksdb::Status& outcome) {
  // The first sync of a log includes the directory. If that fails, the write is in the log, and
  // the next one would get its sequence number.
  if (outcome.IsNoSpace() && outcome.ToString().contains(": a directory: "))
    tear(current_log(db_).value_or(number_));
  return note_sync(outcome);
}

Status TornLog::note_sync(const rocksdb::Status& outcome) {
  if (outcome.IsNoSpace()) {
    // "... PATH: No space left on device". A write also repeats the error of a table or older log.
    const std::string text = outcome.ToString();
    const std::string path = text.substr(0, text.rfind(": "));
    if (path.ends_with(".log")) tear(number_of_log(path));
  } else if (outcome.IsIOError() && ignores_errors_) {
    end_process(outcome.ToString());
  }
  return from_rocks(outcome);
}

void TornLog::tear(uint64_t log) {
  if (number_.exchange(log) != log && ignores_errors_) needs_flush_ = true;
  flush_if_needed();
}

void TornLog::flush_if_needed() {
  if (needs_flush_.exchange(false) && !flush_memtables(db_, false)) needs_flush_ = true;
}

Status TornLog::check() {
  const uint64_t number = number_;
  if (number == replaced_) return {};
  if (oldest_needed_log(db_) <= number)
    return {StatusCode::kDiskFull, "No space left on the disk for the log in " + db_.GetName()};
  replaced_ = number;
  return {};
}

bool TornLog::is_final() {
  // Both before and after: RocksDB begins a log and a memtable at once, at any time.
  return !check().ok() && are_memtables_empty(db_) && !check().ok();
}

}  // namespace torc::storage

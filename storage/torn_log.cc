#include "storage/torn_log.h"

#include <string>

#include "storage/rocks_status.h"
#include "storage/store_files.h"

namespace torc::storage {

Status TornLog::note_write(const rocksdb::Status& outcome) {
  // The first sync of a log includes the directory. If that fails, the write is in the log, and
  // the next one would get its sequence number.
  if (outcome.IsNoSpace() && outcome.ToString().contains(": a directory: "))
    number_ = current_log(db_).value_or(number_);
  return note_sync(outcome);
}

Status TornLog::note_sync(const rocksdb::Status& outcome) {
  if (outcome.IsNoSpace()) {
    // "... PATH: No space left on device". A write also repeats the error of a table or older log.
    const std::string text = outcome.ToString();
    const std::string path = text.substr(0, text.rfind(": "));
    if (path.ends_with(".log")) number_ = number_of_log(path);
  }
  return from_rocks(outcome);
}

Status TornLog::check() {
  const uint64_t number = number_;
  if (number == replaced_) return {};
  if (current_log(db_).value_or(number) == number)
    return {StatusCode::kDiskFull, "No space left on the disk for the log in " + db_.GetName()};
  replaced_ = number;
  return {};
}

bool TornLog::is_final() {
  const auto is_zero = [this](const std::string& property) {
    uint64_t value = 0;
    return db_.GetIntProperty(property, &value) && value == 0;
  };
  // Both before and after: RocksDB begins a log and a memtable at once, at any time.
  return !check().ok() && is_zero(rocksdb::DB::Properties::kNumEntriesActiveMemTable) &&
         is_zero(rocksdb::DB::Properties::kNumImmutableMemTable) && !check().ok();
}

}  // namespace torc::storage

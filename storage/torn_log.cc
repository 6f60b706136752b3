#include "storage/torn_log.h"

#include <rocksdb/transaction_log.h>

#include <memory>
#include <string>

#include "storage/rocks_status.h"
#include "storage/store_files.h"

namespace torc::storage {

Status TornLog::note(const rocksdb::Status& outcome) {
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
  std::unique_ptr<rocksdb::LogFile> current;
  if (!db_.GetCurrentWalFile(&current).ok() || current->LogNumber() == number)
    return {StatusCode::kDiskFull, "No space left on the disk for the log in " + db_.GetName()};
  replaced_ = number;
  return {};
}

bool TornLog::is_final() {
  // Both before and after: RocksDB begins a log and a memtable at once, at any time.
  uint64_t records = 0;
  return !check().ok() &&
         db_.GetIntProperty(rocksdb::DB::Properties::kNumEntriesActiveMemTable, &records) &&
         records == 0 && !check().ok();
}

}  // namespace torc::storage

#include "storage/rocks/memtables.h"

#include <string>

#include "storage/rocks/data_dir.h"

namespace torc::storage {

bool flush_memtables(rocksdb::DB& db, bool waits) {
  if (!can_create_files(db.GetName())) return false;
  rocksdb::FlushOptions options;
  options.wait = waits;
  options.allow_write_stall = true;
  db.Flush(options);
  return true;
}

void limit_memtables(rocksdb::DB& db, uint64_t bytes_max) {
  uint64_t bytes = 0;
  uint64_t flushes = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &bytes);
  db.GetIntProperty(rocksdb::DB::Properties::kNumRunningFlushes, &flushes);
  const bool is_full = bytes >= bytes_max;
  // Each request begins a new memtable and log, so one under way is enough.
  if (is_full || (bytes >= bytes_max / 3 && flushes == 0)) flush_memtables(db, is_full);
}

bool are_memtables_empty(rocksdb::DB& db) {
  const auto is_zero = [&db](const std::string& property) {
    uint64_t value = 0;
    return db.GetIntProperty(property, &value) && value == 0;
  };
  return is_zero(rocksdb::DB::Properties::kNumEntriesActiveMemTable) &&
         is_zero(rocksdb::DB::Properties::kNumImmutableMemTable);
}

}  // namespace torc::storage

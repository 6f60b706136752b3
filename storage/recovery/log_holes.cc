#include "storage/recovery/log_holes.h"

#include <rocksdb/write_batch.h>

#include "storage/recovery/log_stamp.h"

namespace torc::storage {
namespace {

// A batch begins with the number of its first write, little-endian (db/write_batch.cc).
uint64_t number_of(const rocksdb::WriteBatch& batch) {
  uint64_t number = 0;
  for (size_t i = sizeof number; i-- > 0;) {
    number = number << 8 | static_cast<uint8_t>(batch.Data()[i]);
  }
  return number;
}

// Behind a misplaced block, the bytes of a value can read as marks of transactions, which this
// store never writes. RocksDB asserts that a handler accepts them, and its own for the replay does
// not.
bool has_transaction_marks(const rocksdb::WriteBatch& batch) {
  using rocksdb::Slice;
  struct Finder : rocksdb::WriteBatch::Handler {
    rocksdb::Status DeleteRangeCF(uint32_t, const Slice&, const Slice&) override { return {}; }
    rocksdb::Status MarkBeginPrepare(bool) override { return note(); }
    rocksdb::Status MarkEndPrepare(const Slice&) override { return note(); }
    rocksdb::Status MarkNoop(bool) override { return note(); }
    rocksdb::Status MarkRollback(const Slice&) override { return note(); }
    rocksdb::Status MarkCommit(const Slice&) override { return note(); }
    rocksdb::Status MarkCommitWithTimestamp(const Slice&, const Slice&) override { return note(); }
    rocksdb::Status note() {
      is_found = true;
      return {};
    }
    bool is_found = false;
  } finder;
  batch.Iterate(&finder);  // the replay reports other damage
  return finder.is_found;
}

}  // namespace

void LogHoles::ColumnFamilyLogNumberMap(const std::map<uint32_t, uint64_t>& /*log_numbers*/,
                                        const std::map<std::string, uint32_t>& /*names*/) {
  run_ = {};
  run_.has_begun = true;
}

rocksdb::WalFilter::WalProcessingOption LogHoles::LogRecordFound(unsigned long long /*log*/,
                                                                 const std::string& file,
                                                                 const rocksdb::WriteBatch& batch,
                                                                 rocksdb::WriteBatch* /*new_batch*/,
                                                                 bool* /*batch_changed*/) {
  const bool is_in_run = extend_run(file, batch);
  if (!tables_end_) {
    run_.logs_by_stamp.try_emplace(std::string(log_stamp_in(batch)), file);
    return WalProcessingOption::kIgnoreCurrentRecord;
  }
  return is_in_run && run_.first <= *tables_end_ + 1 ? WalProcessingOption::kContinueProcessing
                                                     : WalProcessingOption::kStopReplay;
}

bool LogHoles::extend_run(const std::string& file, const rocksdb::WriteBatch& batch) {
  if (!run_.log_behind_hole.empty()) return false;
  const uint64_t number = number_of(batch);
  run_.has_stray_record = number < run_.next || has_transaction_marks(batch);
  if (run_.has_stray_record || (run_.first != 0 && number > run_.next)) {
    run_.log_behind_hole = file;
    return false;
  }
  if (run_.first == 0) {
    run_.first = number;
    run_.first_log = file;
  }
  run_.next = number + batch.Count();
  run_.last_log = file;
  return true;
}

}  // namespace torc::storage

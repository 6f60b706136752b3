#include "storage/recovery/log_holes.h"

#include <rocksdb/write_batch.h>

#include <algorithm>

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

bool LogHoles::has_reached_mark() const {
  if (!synced_ || has_foreign_record_) return false;
  return are_synced_in_tables() || next_ > *synced_;
}

rocksdb::Status LogHoles::open_to_torn_tail(rocksdb::Options& options,
                                            const std::function<rocksdb::Status()>& open) const {
  // Not in this mode at once: it would also cut before the mark, and opening deletes the logs.
  rocksdb::Status opened = open();
  if (!opened.IsCorruption() || !has_reached_mark()) return opened;
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  return open();
}

void LogHoles::ColumnFamilyLogNumberMap(const std::map<uint32_t, uint64_t>& /*log_numbers*/,
                                        const std::map<std::string, uint32_t>& /*names*/) {
  next_ = 0;
  has_foreign_record_ = false;
}

rocksdb::WalFilter::WalProcessingOption LogHoles::LogRecordFound(unsigned long long /*log*/,
                                                                 const std::string& /*file*/,
                                                                 const rocksdb::WriteBatch& batch,
                                                                 rocksdb::WriteBatch* /*new_batch*/,
                                                                 bool* /*batch_changed*/) {
  const uint64_t number = number_of(batch);
  if (number < next_ || has_transaction_marks(batch)) {  // RocksDB would abort
    has_foreign_record_ = true;
    return at_damage_;
  }
  if (next_ != 0 && number > next_) {
    return next_ <= synced() ? at_damage_ : WalProcessingOption::kStopReplay;
  }
  // Before the mark, find_lost_writes() reports a hole at the beginning.
  if (next_ == 0 && are_synced_in_tables() && number > tables_end_.value_or(0) + 1)
    return WalProcessingOption::kStopReplay;
  next_ = number + batch.Count();
  return WalProcessingOption::kContinueProcessing;
}

rocksdb::WalFilter::WalProcessingOption LogEnd::LogRecordFound(unsigned long long /*log*/,
                                                               const std::string& file,
                                                               const rocksdb::WriteBatch& batch,
                                                               rocksdb::WriteBatch* /*new_batch*/,
                                                               bool* /*batch_changed*/) {
  next_ = std::max(next_, number_of(batch) + batch.Count());
  logs_.try_emplace(std::string(log_stamp_in(batch)), file);
  return WalProcessingOption::kIgnoreCurrentRecord;
}

std::optional<std::string> LogEnd::log_of_another(const rocksdb::DB& db) const {
  const std::string own = log_stamp_of(db);
  for (const auto& [stamp, log] : logs_) {
    if (!stamp.empty() && stamp != own) return log;
  }
  return std::nullopt;
}

}  // namespace torc::storage

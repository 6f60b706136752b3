// LogHoles: finds records that are missing among the logs of a store. RocksDB numbers all writes,
// but does not miss any when an older log has lost its end, or a part of a log reads as zeros: it
// replays what follows. Used by RocksEngine while it opens a store.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/wal_filter.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace torc::storage {

class LogHoles final : public rocksdb::WalFilter {
 public:
  // The store was synced up to this number; 0: unknown.
  explicit LogHoles(uint64_t synced) : synced_(synced) {}

  const char* Name() const override { return "torc.LogHoles"; }

  // For a store that opens without paranoid checks: RocksDB would replay a damaged record then.
  void stop_at_damage() { at_damage_ = WalProcessingOption::kStopReplay; }

  // RocksDB begins to replay the logs.
  void ColumnFamilyLogNumberMap(const std::map<uint32_t, uint64_t>& log_numbers,
                                const std::map<std::string, uint32_t>& names) override;
  // A hole in what was synced is damage. Another is what a power cut has left of unsynced writes:
  // the store then ends before it. A number that goes back is of another store, and damage too.
  WalProcessingOption LogRecordFound(unsigned long long log, const std::string& file,
                                     const rocksdb::WriteBatch& batch,
                                     rocksdb::WriteBatch* new_batch, bool* batch_changed) override;

 private:
  const uint64_t synced_;
  WalProcessingOption at_damage_ = WalProcessingOption::kCorruptedRecord;
  uint64_t next_ = 0;  // the number that the next record begins with; 0: any
};

// Finds the number at which the logs end, and whose they are. Has nothing replayed.
class LogEnd final : public rocksdb::WalFilter {
 public:
  const char* Name() const override { return "torc.LogEnd"; }
  WalProcessingOption LogRecordFound(unsigned long long log, const std::string& file,
                                     const rocksdb::WriteBatch& batch,
                                     rocksdb::WriteBatch* new_batch, bool* batch_changed) override;
  // Of the last write; 0: the logs hold none.
  uint64_t number() const { return next_ - 1; }
  // The path of a log with a record that another store has written.
  std::optional<std::string> log_of_another(const rocksdb::DB& db) const;

 private:
  uint64_t next_ = 1;
  std::map<std::string, std::string> logs_;  // by stamp: the first that has it
};

}  // namespace torc::storage

// LogHoles: finds records that are missing among the logs of a store. RocksDB numbers all writes,
// but does not miss any when an older log has lost its end, or a part of a log reads as zeros: it
// replays what follows. It also decides whether damage lies beyond the synced mark, where it only
// ends the logs. Used by RocksEngine and CheckpointReader while they open a store.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/wal_filter.h>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace torc::storage {

class LogHoles final : public rocksdb::WalFilter {
 public:
  // The store was synced up to this number; nullopt: unknown.
  explicit LogHoles(std::optional<uint64_t> synced) : synced_(synced) {}

  // 0 if it is unknown.
  uint64_t synced() const { return synced_.value_or(0); }
  // The tables hold all writes up to this number, and the logs go on from there.
  void note_tables_end(uint64_t last) { tables_end_ = last; }
  // Whether the tables alone reach the mark.
  bool are_synced_in_tables() const { return synced_ && tables_end_ >= *synced_; }
  // Whether the tables and the last replay, up to where it has stopped, reach the mark.
  bool has_reached_mark() const;

  // Calls `open`, which opens the store with `options`. A power cut can leave unsynced records at
  // their full length with pages of zeros. So if it fails at damage beyond the mark, it is called
  // again with `options` that end the logs there, as at a truncated record.
  rocksdb::Status open_to_torn_tail(rocksdb::Options& options,
                                    const std::function<rocksdb::Status()>& open) const;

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
  const std::optional<uint64_t> synced_;
  std::optional<uint64_t> tables_end_;
  bool has_foreign_record_ = false;  // which no power cut explains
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

// LogHoles: ends the logs of a store at the first record that does not continue the one before it.
// RocksDB numbers all writes, but replays what follows a log that has lost its end, or a part that
// reads as zeros. RocksDB calls it while a store opens.
#pragma once

#include <rocksdb/wal_filter.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace torc::storage {

// The records from the first one to the first hole. Logs are named by their paths.
struct LogRun {
  bool has_begun = false;  // RocksDB has got as far as the logs
  uint64_t first = 0;      // the number of the first write; 0: there is no record
  uint64_t next = 0;       // one above that of the last write
  std::string first_log;
  std::string last_log;
  std::string log_behind_hole;    // of the first record that is left out; empty: none is
  bool has_stray_record = false;  // which no power cut explains: its number goes back, for example
  std::map<std::string, std::string> logs_by_stamp;  // the first with each stamp (log_stamp.h)
};

class LogHoles final : public rocksdb::WalFilter {
 public:
  // Only finds the run, and has nothing replayed.
  LogHoles() = default;
  // Has the run replayed, unless it begins too late for tables that end at this number.
  explicit LogHoles(uint64_t tables_end) : tables_end_(tables_end) {}

  const LogRun& run() const { return run_; }

  const char* Name() const override { return "torc.LogHoles"; }
  void ColumnFamilyLogNumberMap(const std::map<uint32_t, uint64_t>& log_numbers,
                                const std::map<std::string, uint32_t>& names) override;
  WalProcessingOption LogRecordFound(unsigned long long log, const std::string& file,
                                     const rocksdb::WriteBatch& batch,
                                     rocksdb::WriteBatch* new_batch, bool* batch_changed) override;

 private:
  // False: the record lies behind a hole.
  bool extend_run(const std::string& file, const rocksdb::WriteBatch& batch);

  std::optional<uint64_t> tables_end_;
  LogRun run_;
};

}  // namespace torc::storage

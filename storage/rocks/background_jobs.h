// BackgroundJobs: the priority of RocksDB's compactions, and the end of a process whose store takes
// no more writes. Called from RocksDB's threads. Used by RocksEngine only.
#pragma once

#include <rocksdb/listener.h>

#include <atomic>
#include <mutex>

#include "storage/engine/engine.h"

namespace torc::storage {

class BackgroundJobs : public rocksdb::EventListener {
 public:
  void OnCompactionBegin(rocksdb::DB* db, const rocksdb::CompactionJobInfo& job) override;
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& job) override;
  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& job) override;
  void OnStallConditionsChanged(const rocksdb::WriteStallInfo& stall) override;
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;

  // Without the bytes that are pending.
  EngineFigures figures() const;
  // Takes no lock.
  uint64_t flushes() const { return flushes_; }

 private:
  mutable std::mutex mutex_;
  EngineFigures figures_;  // but for the flushes
  std::atomic<uint64_t> flushes_ = 0;
};

// After some errors, as when it could not open a file or read a new table back, a store takes no
// writes until it is opened again. The daemon would live, vote and own data, and store nothing, so
// it ends, as by kill -9: its logs hold what was acknowledged, and it can be started again.
[[noreturn]] void end_process(const rocksdb::Status& error);
// How end_process() says why, from any thread; by default as a line on standard error. REQUIRES: no
// store is open.
void set_last_words(void (*say)(const std::string&));

}  // namespace torc::storage

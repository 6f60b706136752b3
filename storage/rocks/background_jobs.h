// BackgroundJobs: the priority of RocksDB's compactions, and which errors of its jobs end the
// process. Called from RocksDB's threads. Used by RocksEngine only.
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

  // The result lacks the bytes that are pending, and the room for them.
  EngineFigures figures() const;
  // Takes no lock.
  uint64_t flushes() const { return flushes_; }

 private:
  mutable std::mutex mutex_;
  EngineFigures figures_;  // but for the flushes
  std::atomic<uint64_t> flushes_ = 0;
};

}  // namespace torc::storage

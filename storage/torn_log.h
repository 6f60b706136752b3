// TornLog: the log in which a write has failed because the disk was full. It may end in a part of
// that write, and RocksDB 7.8 aborts if it is written or synced again. For any thread. Used by
// RocksEngine only.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <cstdint>

#include "storage/status.h"

namespace torc::storage {

class TornLog {
 public:
  explicit TornLog(rocksdb::DB& db) : db_(db) {}

  // These take the outcome of each write and sync, and return it.
  Status note_write(const rocksdb::Status& outcome);
  Status note_sync(const rocksdb::Status& outcome);
  // kDiskFull until RocksDB has begun another log, which it does when there is room.
  Status check();
  // It never will, since all writes are in tables: the store must be opened again.
  bool is_final();
  // Of the last such log; 0: there was none.
  uint64_t number() const { return number_; }

 private:
  rocksdb::DB& db_;
  std::atomic<uint64_t> number_ = 0;
  std::atomic<uint64_t> replaced_ = 0;  // the last number_ that was seen to have a successor
};

}  // namespace torc::storage

// TornLog: the log in which a write has failed because the disk was full. It may end in a part of
// that write, and RocksDB 7.8 aborts if it is written or synced again. For any thread. Used by
// RocksEngine only.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <cstdint>

#include "storage/common/status.h"

namespace torc::storage {

class TornLog {
 public:
  explicit TornLog(rocksdb::DB& db) : db_(db) {}

  // These take the outcome of each write and sync, and return it. An I/O error other than a full
  // disk ends the process.
  Status note_write(const rocksdb::Status& outcome);
  Status note_sync(const rocksdb::Status& outcome);
  // kDiskFull until a flush has replaced the log, which happens when there is room.
  Status check();
  // It never will, since all writes are in tables: the store must be opened again.
  bool is_final();
  // Begins that flush, unless RocksDB does. Call it now and then: without inodes none can begin.
  void flush_if_needed();
  // Of the last such log; 0: there was none.
  uint64_t number() const { return number_; }

 private:
  // Takes the log out of use.
  void tear(uint64_t log);

  rocksdb::DB& db_;
  // Beside a damaged table, RocksDB neither reports a failed write nor flushes after it.
  const bool ignores_errors_ = !db_.GetDBOptions().paranoid_checks;
  std::atomic<bool> needs_flush_ = false;
  std::atomic<uint64_t> number_ = 0;
  std::atomic<uint64_t> replaced_ = 0;  // the last number_ that was seen to be replaced
};

}  // namespace torc::storage

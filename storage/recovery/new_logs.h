// NewLogs: the inode of each log at the moment at which RocksDB begins it. A later look at the
// directory could find another file under its name. For any thread. Used by LogScrubber.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>

namespace torc::storage {

class NewLogs : public rocksdb::EventListener {
 public:
  // Begins with the present log. REQUIRES: this is a listener of that store.
  void watch(rocksdb::DB& db);
  void OnMemTableSealed(const rocksdb::MemTableInfo& /*memtable*/) override { note_current(); }
  // The inodes by path, of up to kLogsMax logs that were begun since the last call.
  std::map<std::string, uint64_t> take();

 private:
  static constexpr size_t kLogsMax = 1024;

  void note_current();

  std::atomic<rocksdb::DB*> db_ = nullptr;
  std::mutex mutex_;
  std::map<std::string, uint64_t> inodes_;
};

}  // namespace torc::storage

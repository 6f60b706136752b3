// LoggedKeys: a few keys whose values are written again into each new log. A store that opens finds
// them there, so a damaged table cannot hide them. Used by RocksEngine on the thread that writes;
// RocksDB tells it of new logs from any thread.
#pragma once

#include <rocksdb/listener.h>
#include <rocksdb/write_batch.h>

#include <atomic>
#include <string>
#include <vector>

#include "storage/engine.h"

namespace torc::storage {

class LoggedKeys : public rocksdb::EventListener {
 public:
  void start(std::vector<std::string> keys);
  void OnMemTableSealed(const rocksdb::MemTableInfo& /*memtable*/) override { is_due_ = true; }

  // Adds the keys as `engine` holds them, if the present log may lack them; a key that cannot be
  // read is left out. Returns whether it has added any. REQUIRES: `batch` has no mutations yet.
  bool add_if_due(Engine& engine, rocksdb::WriteBatch& batch);
  // Of each batch that add_if_due() has seen.
  void note_write(const Status& written);

 private:
  std::vector<std::string> keys_;
  std::atomic<bool> is_due_ = false;
};

}  // namespace torc::storage

// LoggedKeys: a few keys whose values are written again into each new log. A store that opens finds
// them there, so a damaged table cannot hide them. Used by RocksEngine on the thread that writes;
// RocksDB tells it of new logs from any thread.
//
// So their absence does not show that old tables are lost. The *anchor* does: a key that is written
// only once, while each log repeats that it exists. It matters where the store has no ManifestMark.
#pragma once

#include <rocksdb/listener.h>
#include <rocksdb/write_batch.h>

#include <atomic>
#include <string>
#include <vector>

#include "storage/engine/engine.h"

namespace torc::storage {

class LoggedKeys : public rocksdb::EventListener {
 public:
  // False: the store has lost its anchor, and nothing will be added. If it `accepts_loss`, the next
  // write gives it a new one instead.
  bool start(Engine& engine, std::vector<std::string> keys, bool accepts_loss);
  void OnMemTableSealed(const rocksdb::MemTableInfo& /*memtable*/) override { is_due_ = true; }

  // The present log may lack the keys.
  bool is_due() const { return is_due_ && !keys_.empty(); }
  // If so, adds the keys as `engine` holds them; one that cannot be read is left out. REQUIRES:
  // `batch` has no mutations yet.
  void add_if_due(Engine& engine, rocksdb::WriteBatch& batch);
  // Of each batch that add_if_due() has seen.
  void note_write(const Status& written);

 private:
  enum class Anchor { kUnknown, kMissing, kThere };

  std::vector<std::string> keys_;
  Anchor anchor_ = Anchor::kUnknown;
  std::atomic<bool> is_due_ = false;
};

}  // namespace torc::storage

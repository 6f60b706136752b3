// TableDamage: what RocksDB finds damaged in its tables while it rewrites them. One damaged block
// would end all writes to the store; with this they go on, and only what cannot be read is refused.
// Called from any thread. Used by RocksEngine only.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "storage/common/status.h"

namespace torc::storage {

class TableDamage : public rocksdb::EventListener {
 public:
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;

  void note(std::string words);
  // Notes the damage that a read has met, if any. Returns its status, with a damaged file added
  // where RocksDB names none.
  Status note_read(Status read);
  // What was found first, and in which file; empty when nothing was.
  std::string words() const;

  // Names the damaged table, if there is one, in kDamagedFile. Tries again at the next call if that
  // cannot be written.
  void remember(rocksdb::DB& db);
  // After opening: reads the table that kDamagedFile names, so that a restart hides no damage.
  void recall(rocksdb::DB& db);

  // A table that cannot be read cannot be merged with the newer ones above it. Once there is
  // damage, these no longer hold up the writes. To be called again whenever they do: in RocksDB
  // 7.8, a flush or compaction puts the options back with which it has begun.
  void let_tables_pile_up(rocksdb::DB& db);
  // As DB::Write. In a damaged store it does not wait inside RocksDB, where it might stay for good.
  rocksdb::Status write(rocksdb::DB& db, rocksdb::WriteOptions options, rocksdb::WriteBatch& batch);
  // For a store that has opened with such a pile: waits until it is merged, or found to be stuck.
  void wait_for_writes(rocksdb::DB& db);

 private:
  mutable std::mutex mutex_;
  std::string words_;
  std::atomic<bool> lets_pile_up_ = false;
  std::atomic<bool> is_remembered_ = false;
};

// As Engine::keys_in_gap: reads the memtables and each table by itself, as far as that goes.
std::vector<std::string> keys_table_by_table(rocksdb::DB& db, std::string_view begin,
                                             std::string_view end, size_t count);

}  // namespace torc::storage

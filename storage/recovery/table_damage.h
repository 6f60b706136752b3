// TableDamage: what RocksDB finds damaged in its tables while it rewrites them. One damaged block
// would end all writes to the store; with this they go on, and only what cannot be read is refused.
// Called from any thread. Used by RocksEngine only.
#pragma once

#include <rocksdb/listener.h>
#include <rocksdb/metadata.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "storage/status.h"

namespace torc::storage {

class TableDamage : public rocksdb::EventListener {
 public:
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;

  void note(std::string words);
  // Notes the damage that a read has met, if any. Returns its status, with a damaged file added
  // where RocksDB names none.
  Status note_read(rocksdb::DB& db, Status read);
  void note_overwritten(const rocksdb::DB& db);
  // What was found first, and in which file; empty when nothing was.
  std::string words() const;

  // Names the damaged table, if there is one, in kDamagedFile. Tries again at the next call if that
  // cannot be written.
  void remember(rocksdb::DB& db);
  // After opening: reads the table that kDamagedFile names, so that a restart hides no damage.
  void recall(rocksdb::DB& db);

  // A table that cannot be read cannot be merged with the newer ones above it. Once there is
  // damage, these no longer hold up the writes.
  void let_tables_pile_up(rocksdb::DB& db);
  // For a store that has opened with such a pile: waits until it is merged, or found to be stuck.
  void wait_for_writes(rocksdb::DB& db);

  // Notes a table that was deleted, cut or would not open, or a manifest or format that was deleted
  // or changed, under the open store, which goes on without noticing until its next start. Looks at
  // most once in some seconds.
  void look_at_files(rocksdb::DB& db);
  // The same, at once, for a store that is about to close.
  void look_last(rocksdb::DB& db);
  // The part of that which opens no table and needs no second look, at once. False: damage.
  bool check_files(rocksdb::DB& db);

 private:
  struct SeenManifest {
    std::filesystem::path path;
    uint64_t bytes = 0;
    uint64_t hash = 0;  // of these
    uint64_t inode = 0;
  };

  void look(rocksdb::DB& db);
  // The store reads the footer and index of a table only once. Each look reads those of a few more.
  void open_next_tables(rocksdb::DB& db);
  // Whether bytes that it had at the last call are others now, or the whole file is. RocksDB only
  // appends to it.
  bool has_changed(const std::filesystem::path& manifest);

  mutable std::mutex mutex_;
  std::string words_;
  std::once_flag lets_pile_up_;
  std::chrono::steady_clock::time_point look_at_;
  std::atomic<bool> is_remembered_ = false;
  std::atomic<bool> had_other_manifest_ = false;
  std::atomic<bool> had_bad_format_ = false;
  std::atomic<uint64_t> last_opened_ = 0;  // the number of a table
  std::mutex manifest_mutex_;
  SeenManifest manifest_;
};

// As Engine::keys_in_gap: reads the memtables and each table by itself, as far as that goes.
std::vector<std::string> keys_table_by_table(rocksdb::DB& db, std::string_view begin,
                                             std::string_view end, size_t count);

}  // namespace torc::storage

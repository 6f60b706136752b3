// TableDamage: what RocksDB finds damaged in its tables while it rewrites them. One damaged block
// would end all writes to the store; with this they go on, and only what cannot be read is refused.
// Called from any thread. Used by RocksEngine only.
#pragma once

#include <rocksdb/listener.h>
#include <rocksdb/options.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace torc::storage {

class TableDamage : public rocksdb::EventListener {
 public:
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;

  void note(std::string words);
  void note_overwritten(const rocksdb::DB& db);
  // What was found first, and in which file; empty when nothing was.
  std::string words() const;

  // A table that cannot be read cannot be merged with the newer ones above it. Once there is
  // damage, these no longer hold up the writes.
  void let_tables_pile_up(rocksdb::DB& db);
  // For a store that has opened with such a pile: waits until it is merged, or found to be stuck.
  void wait_for_writes(rocksdb::DB& db);

  // Notes a table that was deleted or cut, or a manifest or format that was deleted or changed,
  // under the open store, which goes on without noticing until its next start. Looks at most once
  // in some seconds.
  void look_for_deleted_files(rocksdb::DB& db);
  // Whether a log that the store needs was deleted, replaced or cut since the last call. A cut
  // within what was written since then can go unnoticed.
  bool has_lost_log(rocksdb::DB& db);

 private:
  struct SeenLog {
    uint64_t bytes = 0;
    std::string ends;
    uint64_t inode = 0;
  };

  struct SeenManifest {
    std::filesystem::path path;
    uint64_t bytes = 0;
    uint64_t hash = 0;  // of these
    uint64_t inode = 0;
  };

  // Whether bytes that it had at the last call are others now, or the whole file is. RocksDB only
  // appends to it.
  bool has_changed(const std::filesystem::path& manifest);

  mutable std::mutex mutex_;
  std::string words_;
  std::once_flag lets_pile_up_;
  std::chrono::steady_clock::time_point look_at_;
  std::atomic<bool> had_other_manifest_ = false;
  std::atomic<bool> had_bad_format_ = false;
  std::mutex logs_mutex_;
  std::map<std::string, SeenLog> logs_;  // by path
  SeenManifest manifest_;                // under the same mutex
};

// As rocksdb::DB::Open. If that fails, it deletes the tables that it has made of the logs so far:
// each attempt would leave more of them, and `ldb repair` fails on two with the same writes.
rocksdb::Status open_or_clean_up(rocksdb::Options options, const std::string& dir,
                                 rocksdb::DB*& db);

// As Engine::keys_in_gap: reads the memtables and each table by itself, as far as that goes.
std::vector<std::string> keys_table_by_table(rocksdb::DB& db, std::string_view begin,
                                             std::string_view end, size_t count);

// Whether the logs of a store that does not open can be replayed whole, so that the damage must be
// in a table. Tries it in a store of its own, below `dir`.
bool are_logs_whole(const std::string& dir, rocksdb::Options options);

// RocksDB takes a manifest that has lost its end for one whose last entry was torn by a crash. It
// would open without the newest tables, and delete them. Nor does it miss the oldest log. This says
// so, before a store is opened, which would retire its logs: a whole one that is put back later
// would be deleted. Nullopt when the logs begin where the listed tables end, and reach `synced`.
struct LostWrites {
  std::string words;
  bool are_in_tables = false;  // that the manifest does not list: opening would delete them
};
inline constexpr const char* kRepairAdvice =
    ". Or repair the store with ldb, as docs/OPERATIONS.md says";
std::optional<LostWrites> find_lost_writes(const std::string& dir, rocksdb::Options options,
                                           uint64_t synced);
// The words for logs that end at the number `last`, before `synced`.
std::string short_log_words(const std::string& dir, uint64_t last, uint64_t synced);

}  // namespace torc::storage

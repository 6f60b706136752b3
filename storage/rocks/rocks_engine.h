// RocksEngine: the engine on disk, one RocksDB in a directory that only one process can open at a
// time. A synced batch survives kill -9 and power loss. If the log has lost synced writes, opening
// fails, as far as the disk shows it; a damaged block is an error on read, never "not found".
// Threads as in engine.h.
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "storage/engine/engine.h"
#include "storage/recovery/verdict.h"

namespace torc::storage {

// What a store may keep in memory.
struct StoreMemory {
  size_t cache_bytes = 320 << 20;     // of values and blocks that were used lately
  size_t memtable_bytes = 192 << 20;  // of writes that are in no table yet; then writes wait
  // The cache has so much more room for the indexes and filters of tables, but at most half of
  // `cache_bytes`.
  size_t index_bytes = 128 << 20;
  // Tables that are open at once. Each takes a file descriptor, and a few KiB of the cache.
  size_t tables_max = 1536;
  // A table of an earlier release has its index and its filter in one piece each, of about 1 MiB.
  // If this is true, they stay in memory until the table is rewritten, even beyond the cache's
  // size.
  bool pins_old_indexes = true;
};

// What to do with a store that is behind (Verdict::kBehind).
enum class LogLoss {
  kRefuse,
  kAccept,  // it opens with what was written before the loss
};

class RocksEngine : public Engine {
 public:
  // No store was ever created there.
  static bool is_new(const std::string& dir);

  // Creates the directory and its parents if they are missing. kInUse: this or another process has
  // opened it; kUnsupported: its format is another one; kCorruption: it is unreadable, or behind.
  static Result<std::unique_ptr<RocksEngine>> open(const std::string& dir, StoreMemory memory = {},
                                                   LogLoss loss = LogLoss::kRefuse);

  // Closes cleanly. Unsynced data is left to the operating system, as before.
  ~RocksEngine() override;
  // As it was found before it was opened.
  const Examination& examination() const;
  // What opening would have deleted, and may hold lost writes (keep_doubtful_files()).
  const std::vector<std::filesystem::path>& kept_files() const;
  // From the next write on, each log repeats these few keys (logged_keys.h). False: the store has
  // lost its oldest table or its first log, now or before, and that was never accepted.
  [[nodiscard]] bool repeat_in_logs(std::vector<std::string> keys, bool accepts_loss = false);

  std::vector<Result<std::optional<std::string>>> multi_get(
      std::span<const std::string> keys) override;
  void visit_cached(std::span<const std::string_view> keys, const CacheVisitor& visit) override;
  Status write(std::span<const Mutation> mutations, bool sync) override;
  Status sync() override;
  using Engine::scan;
  std::shared_ptr<const Snapshot> snapshot() override;
  Status scan(std::string_view begin, std::string_view end, const Visitor& visit,
              const Snapshot* at) override;
  std::vector<std::string> keys_in_gap(std::string_view begin, std::string_view end,
                                       size_t count) override;
  Status delete_range(std::string_view begin, std::string_view end, bool sync) override;
  void give_back(std::string_view begin, std::string_view end) override;
  void sweep_with(const std::shared_ptr<const Sweeper>& sweeper) override;
  uint64_t approximate_bytes(std::string_view begin, std::string_view end) override;
  uint64_t uncompressed_bytes(std::string_view begin, std::string_view end) override;
  Result<BackupList> backup(const BackupStep& step) override;
  uint32_t format() override;
  Status raise_format(uint32_t newer) override;
  EngineFigures figures() override;
  std::string damage() override;

 private:
  struct Impl;  // keeps RocksDB's headers out of this one
  explicit RocksEngine(std::unique_ptr<Impl> impl);
  void log_keys_if_due();

  std::unique_ptr<Impl> impl_;
};

}  // namespace torc::storage

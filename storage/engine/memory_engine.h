// MemoryEngine: an engine in memory, for the simulator and tests, which can simulate a crash:
// unsynced batches are then lost, or only the first of them survive, as with a partly written log.
// A batch survives whole or not at all, and never without the batches before it. Safe from any
// thread; a visitor must not call back.
#pragma once

#include <atomic>
#include <map>
#include <mutex>

#include "storage/engine/engine.h"

namespace torc::storage {

class MemoryEngine : public Engine {
 public:
  std::vector<Result<std::optional<std::string>>> multi_get(
      std::span<const std::string> keys) override;
  Status write(std::span<const Mutation> mutations, bool sync) override;
  Status sync() override;
  using Engine::scan;
  std::shared_ptr<const Snapshot> snapshot() override;
  Status scan(std::string_view begin, std::string_view end, const Visitor& visit,
              const Snapshot* at) override;
  Status delete_range(std::string_view begin, std::string_view end, bool sync) override;
  uint64_t approximate_bytes(std::string_view begin, std::string_view end) override;
  uint32_t format() override { return format_; }
  Status raise_format(uint32_t newer) override {
    format_ = newer;
    return {};
  }

  // Batches written since the last sync.
  size_t unsynced_batches() const;
  // Simulates a crash: keeps the synced state and the first `unsynced_batches_kept` batches after
  // it. REQUIRES: unsynced_batches_kept <= unsynced_batches().
  void crash(size_t unsynced_batches_kept = 0);

 private:
  using Map = std::map<std::string, std::string, std::less<>>;
  struct Copy : Snapshot {
    explicit Copy(const Map& of) : map(of) {}
    const Map map;
  };
  // What to put back, in reverse order, to undo a batch.
  using UndoBatch = std::vector<Mutation>;

  // REQUIRES: mutex_ is held, in all of these.
  void apply(const Mutation& mutation, UndoBatch& undo);
  void finish_batch(UndoBatch undo, bool sync);

  mutable std::mutex mutex_;
  Map map_;
  std::atomic<uint32_t> format_ = kPreviousFormat;
  std::vector<UndoBatch> unsynced_;
};

}  // namespace torc::storage

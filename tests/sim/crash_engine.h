// CrashEngine: a MemoryEngine that can undo unsynced writes, as a power failure does. After
// lose_unsynced() it contains exactly what it contained after the last sync. Simulator only; one
// thread.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/engine/engine.h"
#include "storage/engine/memory_engine.h"

namespace torc::sim {

class CrashEngine : public storage::Engine {
 public:
  std::vector<Result<std::optional<std::string>>> multi_get(
      std::span<const std::string> keys) override;
  Status write(std::span<const storage::Mutation> mutations, bool sync) override;
  Status sync() override;
  using Engine::scan;
  std::shared_ptr<const storage::Snapshot> snapshot() override;
  Status scan(std::string_view begin, std::string_view end, const Visitor& visit,
              const storage::Snapshot* at) override;
  std::vector<std::string> keys_in_gap(std::string_view begin, std::string_view end,
                                       size_t count) override;
  Status delete_range(std::string_view begin, std::string_view end, bool sync) override;
  uint64_t approximate_bytes(std::string_view begin, std::string_view end) override {
    return memory_.approximate_bytes(begin, end);
  }

  void sweep_with(const std::shared_ptr<const storage::Sweeper>& sweeper) override {
    sweeper_ = sweeper;
  }
  void give_back(std::string_view /*begin*/, std::string_view /*end*/) override { sweep(); }

  // As a compaction of the whole store does.
  void sweep();
  void lose_unsynced();
  // The key cannot be read any more, as if it lay in a bad block.
  void spoil(std::string key) { spoiled_.insert(std::move(key)); }
  // Meets the bad blocks, though nobody reads.
  void compact() {
    if (!spoiled_.empty()) meets_damage(*spoiled_.begin());
  }
  // The mark is a key here, so that a copy of the disk has it, too.
  uint32_t format() override;
  Status raise_format(uint32_t newer) override;
  std::string damage() override { return damage_.message(); }

 private:
  void remember(const std::string& key);
  bool meets_damage(std::string_view key);

  storage::MemoryEngine memory_;
  std::shared_ptr<const storage::Sweeper> sweeper_;
  std::set<std::string, std::less<>> spoiled_;
  Status damage_;                        // once a read has met it
  std::vector<storage::Mutation> undo_;  // what stood there before, oldest first
};

}  // namespace torc::sim

// SweptEngine: an engine without its purged garbage and its flushed keys (flushes.h). To purge a
// partition is to store one mark. From then on no read finds what is garbage by it, and compactions
// drop that when they come by (sweeper.h). Threads as in engine.h. Used by BatchExecutor.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "storage/engine/engine.h"
#include "storage/engine/sweeper.h"

namespace torc::storage {

// The mark that a store holds for a partition; none if it has never swept it.
Result<PurgeMark> read_swept_mark(Engine& engine, uint32_t partition);

class SweptEngine final : public Engine {
 public:
  // Marks that cannot be read count as none. `engine` must outlive this.
  explicit SweptEngine(Engine& engine);

  const PurgeMarks& marks() const { return marks_; }
  // To be written, and then told by on_marked().
  static Mutation marking(uint32_t partition, const PurgeMark& mark);
  // Reads follow the mark at once, and compactions after the next sync. REQUIRES: as
  // PurgeMarks::raise.
  void on_marked(uint32_t partition, const PurgeMark& mark);
  FlushMarks& flushes() { return sweeper_->flushes; }
  // About how many bytes they hide that no compaction has dropped yet, by a sample.
  uint64_t flushed_bytes();
  // Compactions shed the values that have expired by this time.
  void shed_up_to(uint64_t past_ms) { sweeper_->past_ms = past_ms; }

  std::vector<Result<std::optional<std::string>>> multi_get(
      std::span<const std::string> keys) override;
  void visit_cached(std::span<const std::string_view> keys, const CacheVisitor& visit) override;
  using Engine::scan;
  Status scan(std::string_view begin, std::string_view end, const Visitor& visit,
              const Snapshot* at) override;
  Status write(std::span<const Mutation> mutations, bool sync) override;
  Status sync() override;

  std::shared_ptr<const Snapshot> snapshot() override { return engine_.snapshot(); }
  std::vector<std::string> keys_in_gap(std::string_view begin, std::string_view end,
                                       size_t count) override {
    return engine_.keys_in_gap(begin, end, count);
  }
  Status delete_range(std::string_view begin, std::string_view end, bool sync) override {
    return engine_.delete_range(begin, end, sync);
  }
  void give_back(std::string_view begin, std::string_view end) override {
    engine_.give_back(begin, end);
  }
  uint64_t approximate_bytes(std::string_view begin, std::string_view end) override {
    return engine_.approximate_bytes(begin, end);
  }
  uint64_t uncompressed_bytes(std::string_view begin, std::string_view end) override {
    return engine_.uncompressed_bytes(begin, end);
  }
  Result<BackupList> backup(const BackupStep& step) override { return engine_.backup(step); }
  uint32_t format() override { return engine_.format(); }
  Status raise_format(uint32_t newer) override { return engine_.raise_format(newer); }
  EngineFigures figures() override { return engine_.figures(); }
  std::string damage() override { return engine_.damage(); }

 private:
  bool hides(std::string_view key, std::string_view value) const {
    return sweeper_->flushes.hides(key, value) || marks_.is_purged(key, value);
  }
  Status note_sync(Status synced);

  Engine& engine_;
  PurgeMarks marks_;
  const std::shared_ptr<Sweeper> sweeper_ = std::make_shared<Sweeper>();
  std::vector<std::pair<uint32_t, PurgeMark>> unsynced_;  // the writer's own
};

}  // namespace torc::storage

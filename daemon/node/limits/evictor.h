// Evictor: deletes the least recently used keys of each cache that exceeds its limit, in the
// partitions that this member tends. An eviction is a write of this daemon's coordinator, which
// leaves the key alone if it was written since it was chosen. Used by Limits.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "daemon/node/coordinator/coordinator.h"
#include "daemon/node/limits/eviction_pool.h"
#include "daemon/node/limits/recent_reads.h"
#include "daemon/node/limits/size_board.h"

namespace torc::node {

class Evictor {
 public:
  // `on_progress` is called when an eviction has ended, so that evict() may go on.
  Evictor(Runtime& runtime, const ClusterState& cluster, const ExpiryClock& expiry,
          Coordinator& coordinator, SizeBoard& board, RecentReads& reads,
          std::function<void()> on_progress)
      : runtime_(runtime),
        cluster_(cluster),
        expiry_(expiry),
        coordinator_(coordinator),
        board_(board),
        reads_(reads),
        on_progress_(std::move(on_progress)) {}

  // Takes up the caches that are new, and drops those that evict no more.
  void on_view_changed();
  // Forgets the keys of a database that was flushed.
  void forget(Database database);

  // `is_listed`: the key comes from a read of its partition, and not from a write.
  void note(const SizedKey& key, bool is_listed);
  void begin_listing(uint32_t partition);
  void end_listing(uint32_t partition);

  // Lets evictions go on that have paused after many failures.
  void on_tick() { failures_ = 0; }
  // Tells the SizeBoard how old the next key of each cache is.
  void find_oldest();
  // Begins the evictions that are due. Returns a partition that must be listed for further ones.
  std::optional<uint32_t> evict();

 private:
  static constexpr size_t kPipelineKeysMax = 64;
  static constexpr size_t kRunningMax = 512;
  static constexpr size_t kFailuresMax = 256;  // This is for one tick.
  // While the pool lacks keys, one of so many listed keys is evicted, like Redis's samples.
  static constexpr size_t kSamples = 4;

  struct Cache {
    EvictionPool pool;
    size_t samples = 0;  // So many keys were listed, and have not paid for an eviction yet.
  };

  bool keeps_keys_of(uint32_t partition) const;
  // Sees to it that the oldest key of the pool is one to evict, and stands at its true place.
  // Returns false if the pool is empty.
  bool settle_oldest(EvictionPool& pool);
  uint64_t due_bytes(Database database) const;
  std::optional<uint32_t> next_lacking(const EvictionPool& pool) const;
  void evict_from(Database database, Cache& cache, bool lacks_keys);
  Command eviction_of(EvictionPool::Candidate candidate, uint64_t used_at);
  void on_reply(SizedKey key, uint64_t used_at, const Reply& reply);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const ExpiryClock& expiry_;
  Coordinator& coordinator_;
  SizeBoard& board_;
  RecentReads& reads_;
  const std::function<void()> on_progress_;
  std::map<Database, Cache> caches_;
  std::array<uint64_t, kDatabases> running_bytes_{};
  size_t pool_bytes_max_ = 0;  // This is the memory of each cache.
  size_t running_ = 0;
  size_t failures_ = 0;
  uint32_t last_listed_ = 0;
};

}  // namespace torc::node

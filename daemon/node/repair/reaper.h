// Reaper: while ends are notified, has the end of each value of this owner written when it is
// due. The coordinator that writes it makes the event, so there is one however many owners try; the
// later owners wait a little, and mostly find it done. It keeps the nearest expiries in memory: it
// is told of each store, and reads a partition when that may have others. Driven by its Node.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "daemon/node/base/runtime/await.h"
#include "daemon/node/base/util/key_hash.h"
#include "daemon/node/coordinator/coordinator.h"
#include "daemon/node/replica/replica.h"

namespace torc::node {

class Reaper {
 public:
  Reaper(Runtime& runtime, const ClusterState& cluster, DiskState& disk, const ExpiryClock& expiry,
         Replica& replica, Coordinator& coordinator)
      : runtime_(runtime),
        cluster_(cluster),
        disk_(disk),
        expiry_(expiry),
        replica_(replica),
        coordinator_(coordinator) {}

  void on_view_changed();
  // Records have come by another way than the Replica.
  void read_all_again();
  // For good: the daemon drains.
  void stop() { is_stopped_ = true; }

 private:
  static constexpr Duration kTick = std::chrono::milliseconds(100);
  // After a start it reads nothing for so long, so that subscribers can come back first.
  static constexpr Duration kGrace = std::chrono::seconds(15);
  // In ms: from one owner to the next; before an expiry its partition is read; after a failure.
  static constexpr uint64_t kTurnMs = 600;
  static constexpr uint64_t kReadAheadMs = 20'000;
  static constexpr uint64_t kRetryMs = 6000;
  static constexpr size_t kRunningMax = 512;
  static constexpr size_t kEntryBytes = 160;  // beside its key
  static constexpr uint64_t kAllRead = UINT64_MAX;

  // Times are ms since the Unix epoch.
  struct Due {
    std::string key;
    uint32_t partition = 0;
    uint64_t version = 0;  // HLC
    uint64_t expires_at = 0;
  };
  using Queue = std::multimap<uint64_t, Due>;  // by when this owner acts

  void note(uint32_t partition, std::string_view key, const storage::RecordView& record);
  void forget(Queue::iterator at);
  Task<> tick();
  void reap();
  // Whose unread expiries are near.
  std::optional<uint32_t> next_partition();
  Task<> read_partitions();

  Runtime& runtime_;
  const ClusterState& cluster_;
  DiskState& disk_;
  const ExpiryClock& expiry_;
  Replica& replica_;
  Coordinator& coordinator_;
  bool is_stopped_ = false;
  Instant grace_until_ = kNever;
  Queue queue_;
  absl::flat_hash_map<std::string_view, Queue::iterator, KeyHash> by_key_;
  size_t bytes_ = 0;
  // By partition: the earliest expiry that the queue may lack. None: this daemon is no owner.
  std::vector<std::optional<uint64_t>> unread_from_;
  uint64_t reading_from_ = 0;  // what was unread of the partition that is being read
  uint32_t next_partition_ = 0;
  size_t running_ = 0;
  TaskGroup reading_{runtime_};
  TaskGroup ticking_{runtime_};  // none: it is off
};

}  // namespace torc::node

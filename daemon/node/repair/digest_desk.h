// DigestDesk: tells other owners what this daemon's copy of a partition holds, as a digest, and
// purges what they have agreed on. A digest is remembered until the partition's next write, so an
// idle partition is read once in a scrub interval. Slices that are asked for in their order add up
// to such a digest. Driven by its Node; the local Comparer asks it
// like everyone else.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <utility>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/shared/purge_fence.h"
#include "daemon/node/base/shared/topology_hooks.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/repair/leftover_collector.h"
#include "daemon/node/repair/shedder.h"
#include "daemon/node/replica/replica.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

class DigestDesk {
 public:
  static constexpr size_t kOrdersMax = 32;  // more are told to ask again
  // Purging is behind when a partition has so many times more garbage than other records, and all
  // partitions would have so much. With short lifetimes, a pass then takes twice the purge age.
  static constexpr uint64_t kOverdueFactor = 2;
  static constexpr uint64_t kOverdueRecordsMin = 1'000'000;

  DigestDesk(Runtime& runtime, const ClusterState& cluster, DiskState& disk, ExpiryClock& expiry,
             PurgeFence& fence, const Replica& replica, LeftoverCollector& leftovers,
             TopologyHooks& hooks)
      : runtime_(runtime),
        cluster_(cluster),
        disk_(disk),
        expiry_(expiry),
        fence_(fence),
        replica_(replica),
        leftovers_(leftovers),
        hooks_(hooks),
        shedder_(runtime, cluster, disk, expiry) {}

  // A DigestRequest or a PurgeRequest, from a peer or this daemon itself.
  void on_request(const pb::Envelope& message);
  // Answers to this daemon.
  std::vector<pb::Envelope> take_replies() { return std::exchange(replies_, {}); }

  void on_view_changed();
  void forget();

 private:
  struct Order {
    Address sender{};  // none: this daemon
    uint64_t round = 0;
    uint64_t epoch = 0;
    uint32_t partition = 0;
    storage::Slice slice{};
    storage::PurgeMark mark{};
    storage::PurgeMark swept_elsewhere{};
    bool purges = false;
    uint32_t writes = 0;  // of the partition, when it began
    storage::PartitionDigest digest{};
    storage::PurgeMark swept{};
    bool has_old = true;       // the digest was read under this mark
    bool is_outdated = false;  // the digest must not be remembered
  };
  // Of one leaf.
  struct Remembered {
    bool is_valid = false;
    uint32_t writes = 0;
    storage::PurgeMark mark{};
    storage::PartitionDigest digest{};
    storage::PurgeMark swept{};
    Instant read_at{};
  };
  // Of the first slices of a partition.
  struct Sum {
    Order whole;  // as if it had asked for all of them
    storage::Slice next{};
  };

  // OK when an order may begin.
  pb::DigestReply::Status check(const Address& sender, uint64_t epoch, uint32_t partition) const;
  bool is_closed(const storage::PurgeMark& mark, uint64_t close);
  bool owns(uint64_t epoch, uint32_t partition) const;
  const Remembered* remembered(const Order& order, uint32_t leaves) const;
  // Answers the orders of a partition, one after the other.
  Task<> work_off(uint32_t partition);
  Task<pb::DigestReply::Status> read_digest(Order& order);
  void add_slice(const Order& order);
  // The order has read all of its partition.
  void note_whole(Order& order);
  void note_garbage(const Order& order);
  Task<pb::DigestReply::Status> purge(const Order& order);
  void reply(const Order& order, pb::DigestReply::Status status);

  Runtime& runtime_;
  const ClusterState& cluster_;
  DiskState& disk_;
  ExpiryClock& expiry_;
  PurgeFence& fence_;
  const Replica& replica_;
  LeftoverCollector& leftovers_;
  TopologyHooks& hooks_;
  Shedder shedder_;
  std::list<Order> orders_;             // the first one of each partition runs
  std::vector<Remembered> remembered_;  // by partition
  std::map<uint32_t, Sum> sums_;        // likewise
  // What the last digest has seen of it, so that a purge need not read the partition again.
  std::map<uint32_t, storage::PurgeRecords> garbage_;
  std::vector<pb::Envelope> replies_;
  TaskGroup workers_{runtime_};
};

}  // namespace torc::node

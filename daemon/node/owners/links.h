// Links: this daemon's side of its traffic with each owner. It gathers the entries that the
// coordinator has for an owner in one turn of the event loop, sends them as one message, and
// measures how quickly each owner answers. Each Node has one.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/disk_room.h"
#include "daemon/node/base/messages/batch_entries.h"
#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/owners/quorum.h"
#include "daemon/node/owners/round_trips.h"

namespace torc::node {

struct Link {
  NodeId member{};
  uint32_t number = 0;   // Links are numbered from 0, in the order of their first use.
  bool is_live = false;  // A member that gossip only suspects counts as live.
  Duration rank{};       // The owners with the lowest rank are asked first.
  bool is_in_own_rack = false;
  uint64_t rack_epoch = 0;  // `is_in_own_rack` was computed in this epoch.
  // An answer to a read or a store that takes longer than its limit is unusually late.
  Duration read_limit{};
  Duration store_limit{};
  DiskRoom room{};  // The member has last reported this room on its disk.
  // The member's replies report its room. Otherwise only gossip tells whether its disk is low.
  bool tells_room = false;
  Instant heard_at{};
  // Liveness, rank and limits were computed at this time. Instant() marks them as out of date.
  Instant judged_at{};

  struct Batch {
    std::string entries{};
    size_t count = 0;
    uint64_t epoch = 0;
    size_t last_bytes = 0;  // The next batch is expected to have about this size.
  };
  // Each stream has its own unsent batch, so that tiny entries do not wait behind larger ones on a
  // slow link.
  std::array<Batch, kStreams> batches{};
};

// The owners of a partition in one epoch. Partitions with the same owners share one instance.
struct Owners {
  std::vector<Link*> links{};  // An owner's index here is its bit in a ReplicaSet.
  // The partition moves from these owners to those in `to`. The two sets are equal unless it moves.
  ReplicaSet from = 0;
  ReplicaSet to = 0;
  Quorum majority{};

  // `live` and `fastest` were computed when Links::judgments_ had this value.
  uint64_t judged_in = 0;
  ReplicaSet live = 0;
  ReplicaSet fastest = 0;  // This is the fastest majority, or empty if too few owners are live.

  // fastest_of() returns the candidates that are likely to meet the quorum first, and best_of() the
  // candidate with the lowest rank.
  ReplicaSet fastest_of(ReplicaSet candidates, const Quorum& quorum) const;
  uint32_t best_of(ReplicaSet candidates) const;
};

class Links final : public Part {
 public:
  Links(Runtime& runtime, const ClusterState& cluster, const HealthState& health)
      : runtime_(runtime), cluster_(cluster), health_(health) {}

  // Returns the link to the member. The reference stays valid as long as Links does.
  Link& to(NodeId member);
  // Returns the partition's owners in the newest view. While the partition moves, `is_joint` adds
  // the owners that it moves to.
  const std::shared_ptr<Owners>& owners_of(uint32_t partition, bool is_joint);
  // Brings the liveness and the rank of these owners up to date.
  void judge(Owners& owners) {
    if (std::exchange(judged_at_, runtime_.now.at) != runtime_.now.at) ++judgments_;
    if (owners.judged_in != judgments_) judge_anew(owners);
  }
  Runtime& runtime() const { return runtime_; }
  const ClusterState& cluster() const { return cluster_; }

  // Queues an entry, which is sent when the timers next run. A large entry is sent at once, and
  // alone.
  void send(Link& link, uint64_t epoch, RequestHead head, std::string_view key,
            std::string_view record = {});

  // Returns the count of writes that each owner has last reported, indexed by Link::number.
  const std::vector<uint64_t>& writes() const { return writes_; }

  // Notes that the owners of a key have sent different records. That is usual when coordinators
  // take turns and each locks another majority, so for a while the asks of this partition go to all
  // its owners.
  void note_disagreement(uint32_t partition) {
    ask_all_until_[partition % ask_all_until_.size()] = runtime_.now.at + std::chrono::seconds(1);
  }
  bool asks_all(uint32_t partition) const {
    return runtime_.now.at < ask_all_until_[partition % ask_all_until_.size()];
  }

  void on_reply(NodeId from, const pb::BatchReply& reply);
  // Notes that the member has owed an answer since this time. Without that, a silent member would
  // keep its rank.
  void on_silence(Link& link, Instant since);
  void on_peer_lost(const Address& peer);
  void on_liveness_changed();
  void on_deadline(uint64_t cookie) override;

 private:
  void judge(Link& link);
  void judge_anew(Owners& owners);
  void flush(Link& link, Channel stream, RoundId large_round = 0);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  std::unordered_map<uint64_t, Link> links_;
  // This is the last view that was used, with its epoch.
  std::pair<const ClusterView*, uint64_t> view_{};
  // The Owners of `view_` are cached here, under the addresses of the view's two lists of owners.
  absl::flat_hash_map<std::pair<const NodeId*, const NodeId*>, std::shared_ptr<Owners>> owners_;
  Instant judged_at_{};
  uint64_t judgments_ = 1;
  // The timer is set while these links have unsent entries.
  std::vector<std::pair<Link*, Channel>> unsent_;
  std::vector<uint64_t> writes_;
  // Partitions share the slots of this array, by their remainder.
  std::array<Instant, 256> ask_all_until_{};
  RoundTrips reads_;
  RoundTrips stores_;
};

}  // namespace torc::node

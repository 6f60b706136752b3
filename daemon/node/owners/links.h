// Links: what this daemon's coordinator has for each owner in one turn of its loop, which leaves as
// one batch, and how quickly the owners answer. One for each Node.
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
  uint32_t number = 0;   // from 0 on
  bool is_live = false;  // a suspect is
  Duration rank{};       // the lowest are asked first
  bool is_in_own_rack = false;
  uint64_t rack_epoch = 0;  // in which that was so
  // A later answer would be unusual.
  Duration read_limit{};
  Duration store_limit{};
  DiskRoom room{};          // as the member has last told it
  bool tells_room = false;  // in its replies; else gossip tells whether its disk is low
  Instant heard_at{};
  Instant judged_at{};  // for liveness, rank and limits; Instant(): they are out of date

  struct Batch {
    std::string entries{};
    size_t count = 0;
    uint64_t epoch = 0;
    size_t last_bytes = 0;  // about so many will come
  };
  // So far, one for each stream: tiny entries must not wait for others on a slow link.
  std::array<Batch, kStreams> batches{};
};

// Those of a partition, as one epoch has them. Partitions with the same ones share them.
struct Owners {
  std::vector<Link*> links{};  // by their bit in a ReplicaSet
  ReplicaSet from = 0;         // at rest both are the same
  ReplicaSet to = 0;
  Quorum majority{};

  uint64_t judged_in = 0;  // as Links counts; these two are of then
  ReplicaSet live = 0;
  ReplicaSet fastest = 0;  // a majority; none if too few live

  // Those of `candidates` that are likely to meet the quorum first, and the best of them.
  ReplicaSet fastest_of(ReplicaSet candidates, const Quorum& quorum) const;
  uint32_t best_of(ReplicaSet candidates) const;
};

class Links final : public Part {
 public:
  Links(Runtime& runtime, const ClusterState& cluster, const HealthState& health)
      : runtime_(runtime), cluster_(cluster), health_(health) {}

  // It stays where it is for ever.
  Link& to(NodeId member);
  // In the newest view. While the partition moves, `is_joint` adds those that it moves to.
  const std::shared_ptr<Owners>& owners_of(uint32_t partition, bool is_joint);
  // Brings their liveness and rank up to date.
  void judge(Owners& owners) {
    if (std::exchange(judged_at_, runtime_.now.at) != runtime_.now.at) ++judgments_;
    if (owners.judged_in != judgments_) judge_anew(owners);
  }
  Runtime& runtime() const { return runtime_; }
  const ClusterState& cluster() const { return cluster_; }

  // The entry leaves when the timers next run; a large one at once, and alone.
  void send(Link& link, uint64_t epoch, RequestHead head, std::string_view key,
            std::string_view record = {});

  // By the number of a link: the count of its writes that the owner has last told.
  const std::vector<uint64_t>& writes() const { return writes_; }

  // The owners of a key have sent different records. That is usual when coordinators take turns and
  // each locks another majority, so for a while the asks of this partition go to all its owners.
  void note_disagreement(uint32_t partition) {
    ask_all_until_[partition % ask_all_until_.size()] = runtime_.now.at + std::chrono::seconds(1);
  }
  bool asks_all(uint32_t partition) const {
    return runtime_.now.at < ask_all_until_[partition % ask_all_until_.size()];
  }

  void on_reply(NodeId from, const pb::BatchReply& reply);
  // It has owed an answer since then. Else a member that is silent would keep its rank.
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
  std::pair<const ClusterView*, uint64_t> view_{};  // with its epoch
  // Of that view, by where it keeps their lists.
  absl::flat_hash_map<std::pair<const NodeId*, const NodeId*>, std::shared_ptr<Owners>> owners_;
  Instant judged_at_{};
  uint64_t judgments_ = 1;
  std::vector<std::pair<Link*, Channel>> unsent_;  // the timer is set while there are any
  std::vector<uint64_t> writes_;
  std::array<Instant, 256> ask_all_until_{};  // partitions beyond that share a place
  RoundTrips reads_;
  RoundTrips stores_;
};

}  // namespace torc::node

// HandoffSender: the sending side of hinted handoff. It has other members, the *fallbacks*, keep a
// write for owners that cannot take it now; repair/handoff.h is their side. The write is one at
// level sloppy, a causal one that no majority has stored, or one that this daemon has kept and
// passes on as it leaves. Driven by the Coordinator.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/owners/round.h"

namespace torc::node {

class HandoffSender final : public Part {
 public:
  HandoffSender(Runtime& runtime, const ClusterState& cluster, const HealthState& health)
      : runtime_(runtime),
        cluster_(cluster),
        health_(health),
        last_id_(runtime.env.random() >> 9) {}

  // Returns the living members that do not own the partition, in the order in which they are asked.
  std::vector<NodeId> fallbacks_for(uint32_t partition) const;

  struct Order {
    std::optional<RequestId> id{};  // This is empty if the client has its answer already.
    Instant deadline{};
    pb::KeptWrite write{};
    std::vector<NodeId> members{};
    size_t needed = 0;  // So many of the members must keep the write.
    PutReply reply{};   // This is sent once enough members keep the write, with their names added.
  };
  void keep(Order order);
  // Passes a kept write on to as many other members as make a majority of the owners. The request
  // is answered with a PutReply.
  void relay(RequestId id, pb::KeptWrite write);

  // Called when a causal write is acknowledged although only `round.answered` have stored it. These
  // owners would drop the write if they went out. So unless a majority stores it within
  // kMajorityWait, one member is made to keep it.
  void await_majority(RoundId id, const Round& round, pb::KeptWrite write);
  void on_stored(RoundId id, NodeId owner);

  void on_reply(const pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;
  size_t running() const { return running_.size(); }

 private:
  static constexpr Duration kMajorityWait = std::chrono::seconds(1);
  // Only so many writes wait for a majority, and only small ones. The others are kept at once.
  static constexpr size_t kAwaitedMax = 1024;
  // This bit marks the timer cookie of an awaited write; the other bits are its RoundId.
  static constexpr uint64_t kAwaitedBit = uint64_t{1} << 63;

  struct Awaited {
    pb::KeptWrite write;
    Quorum majority;
    std::vector<NodeId> owners;  // An owner's index here is its bit in a ReplicaSet.
    ReplicaSet stored = 0;
    Deadlines::Handle timer = 0;
  };
  struct Running {
    Order order;
    // This counts the requests sent. After the last member, the first one is asked again.
    size_t asked = 0;
    std::set<NodeId> kept_by{};
    std::set<NodeId> full{};
    Deadlines::Handle timer = 0;
  };

  // Returns the members that take data, the reachable ones first. The order begins at a member that
  // depends on the partition, so that the load is spread.
  std::vector<NodeId> members_of(const pb::TopologyBody& topology, uint32_t partition) const;
  // Has one member keep the write. This daemon is preferred, since it is on the client's side of a
  // network partition.
  void keep_once(pb::KeptWrite write);
  void ask(Running& running, size_t more);
  void end(uint64_t operation, Reply reply);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  std::map<uint64_t, Running> running_;
  std::map<RoundId, Awaited> awaited_;
  uint64_t last_id_;
};

}  // namespace torc::node

// StandIns: has members keep a write for owners that cannot take it now (repair/handoff.h): one at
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

class StandIns final : public Part {
 public:
  StandIns(Runtime& runtime, const ClusterState& cluster, const HealthState& health)
      : runtime_(runtime),
        cluster_(cluster),
        health_(health),
        last_id_(runtime.env.random() >> 9) {}

  // The living members that are no owners of the partition, in the order in which they are asked.
  std::vector<NodeId> for_partition(uint32_t partition) const;

  struct Order {
    std::optional<RequestId> id{};  // none: it was answered already
    Instant deadline{};
    pb::KeptWrite write{};
    std::vector<NodeId> members{};
    size_t needed = 0;  // of them
    PutReply reply{};   // once they keep it; it gets their names
  };
  void keep(Order order);
  // As many other members as a majority of the owners. Answered with a PutReply.
  void relay(RequestId id, pb::KeptWrite write);

  // A causal write is acknowledged, and only `round.answered` have stored it. They would drop it if
  // they went out. So unless a majority stores it within kMajorityWait, one member keeps it.
  void await_majority(RoundId id, const Round& round, pb::KeptWrite write);
  void on_stored(RoundId id, NodeId owner);

  void on_reply(const pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;
  size_t running() const { return running_.size(); }

 private:
  static constexpr Duration kMajorityWait = std::chrono::seconds(1);
  static constexpr size_t kAwaitedMax = 1024;  // small writes; others are kept without a wait
  static constexpr uint64_t kAwaitedBit = uint64_t{1} << 63;  // in a cookie, beside the round

  struct Awaited {
    pb::KeptWrite write;
    Quorum majority;
    std::vector<NodeId> owners;  // by their bits
    ReplicaSet stored = 0;
    Deadlines::Handle timer = 0;
  };
  struct Running {
    Order order;
    size_t asked = 0;  // beyond the members it begins again
    std::set<NodeId> holders{};
    std::set<NodeId> full{};
    Deadlines::Handle timer = 0;
  };

  // From a member on that depends on the partition, so that all get their share; those that are
  // reached first.
  std::vector<NodeId> members_of(const pb::TopologyBody& topology, uint32_t partition) const;
  // This daemon, if it can: it is on the client's side of a partition.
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

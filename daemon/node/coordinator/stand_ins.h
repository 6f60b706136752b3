// StandIns: has other members keep a write for owners that cannot take it now (repair/handoff.h):
// one at level sloppy, or one that this daemon has kept and passes on as it leaves. Driven by the
// Coordinator.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/health_state.h"
#include "daemon/node/base/runtime.h"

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
    RequestId id = 0;
    Instant deadline{};
    pb::KeptWrite write{};
    std::vector<NodeId> members{};
    size_t needed = 0;  // of them
    PutReply reply{};   // once they keep it; it gets their names
  };
  void keep(Order order);
  // As many other members as a majority of the owners. Answered with a PutReply.
  void relay(RequestId id, pb::KeptWrite write);

  void on_reply(const pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;
  size_t running() const { return running_.size(); }

 private:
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
  void ask(Running& running, size_t more);
  void end(uint64_t operation, Reply reply);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  std::map<uint64_t, Running> running_;
  uint64_t last_id_;
};

}  // namespace torc::node

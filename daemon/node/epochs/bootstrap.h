// Bootstrap: creates a cluster: epoch 1, with this daemon as its only member and voter. It listens
// first, and creates none if a cluster calls this address: then the disk of a member is lost, or
// not mounted. Driven by the Node of an empty data directory.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/epochs/topology_keeper.h"

namespace torc::node {

class Bootstrap final : public Part {
 public:
  // Three calls: a dead member gets one each second (membership/dial_schedule.h).
  static constexpr Duration kWait = std::chrono::seconds(3);

  Bootstrap(Runtime& runtime, const ClusterState& cluster, TopologyKeeper& keeper)
      : runtime_(runtime), cluster_(cluster), keeper_(keeper) {}

  void start();
  bool is_listening() const { return timer_ != 0; }
  // Stops the daemon if the sender is a member of a cluster. REQUIRES: is_listening().
  void on_message(const pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;

 private:
  Runtime& runtime_;
  const ClusterState& cluster_;
  TopologyKeeper& keeper_;
  Deadlines::Handle timer_ = 0;
};

// Creates the cluster at once. Stops the daemon if the parameters are invalid.
void bootstrap(Runtime& runtime, const ClusterState& cluster, TopologyKeeper& keeper);

// Why this daemon's settings cannot make a cluster of that protocol version; empty if they can.
std::string objection_to_founding(const NodeConfig& config, uint32_t version);

// Epoch 1 without its ring, with the parameters of this daemon's configuration.
pb::TopologyBody new_cluster(Runtime& runtime, std::vector<pb::TopologyMember> founders,
                             uint32_t version);

// This daemon as a member, as its configuration describes it.
pb::TopologyMember self_as_member(const Runtime& runtime, const ClusterState& cluster);

}  // namespace torc::node

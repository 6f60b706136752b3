// Bootstrap: creates a cluster: epoch 1, with this daemon as its only member and voter. The voters
// of each epoch decide the next one. Called once, by the Node of an empty data directory.
#pragma once

#include <vector>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/epochs/topology_keeper.h"

namespace torc::node {

// Stops the daemon if the parameters are invalid.
void bootstrap(Runtime& runtime, const ClusterState& cluster, TopologyKeeper& keeper);

// Epoch 1 without its ring, with the parameters of this daemon's configuration.
pb::TopologyBody new_cluster(Runtime& runtime, std::vector<pb::TopologyMember> founders);

// This daemon as a member, as its configuration describes it.
pb::TopologyMember self_as_member(const Runtime& runtime, const ClusterState& cluster);

}  // namespace torc::node

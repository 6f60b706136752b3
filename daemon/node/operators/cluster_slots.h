// The answers to CLUSTER, for clients of a Redis Cluster. The 16,384 slots are split evenly over
// the members that this daemon finds alive. They only spread clients: any daemon takes any key.
// Pure.
#pragma once

#include <string>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/runtime.h"

namespace torc::node {

constexpr int64_t kClusterSlots = 16'384;

// In RESP. REQUIRES: the view is set.
std::string slots_text(const Runtime& runtime, const ClusterState& cluster,
                       const SlotsRequest& request);

}  // namespace torc::node

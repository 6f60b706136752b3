// Reach: how well the links of a member would let it lead the keys of a partition, by what the
// StreamWatch has found. Used by the AtomicDesk.
#pragma once

#include <cstdint>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/health_state.h"

namespace torc::node {

// Whether cut links keep the member from a majority of the partition's present or next owners.
bool is_cut_off(const ClusterState& cluster, const HealthState& health, NodeId member,
                uint32_t partition);
// Whether it reaches these, or this daemon, only by a link that is slow or loses large messages.
bool needs_bad_link(const ClusterState& cluster, const HealthState& health, NodeId member,
                    uint32_t partition);

}  // namespace torc::node

// What a daemon tells of its cluster: the JSON of `torc status --json`. A pure function of the
// Node's state and the members' replies.
#pragma once

#include <string>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/base/state/time_state.h"
#include "daemon/node/operators/status_replies.h"

namespace torc::node {

// REQUIRES: the view is set.
std::string status_json(const Runtime& runtime, const ClusterState& cluster, const TimeState& time,
                        const HealthState& health, const DiskState& disk,
                        const StatusReplies& replies);

}  // namespace torc::node

// How far the moving of data is, as people and programs are told: part of `torc status --json`, and
// the answer to TORC.MIGRATION. What members did not say is taken from the tables. Pure functions
// of the Node's state and the members' replies.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/operators/status_replies.h"

namespace torc::node {

// {epoch, from_members, to_members, copied, total, bytes_done, bytes_total, rate, paused, eta_s,
// waits_for, members: [..]}: copies of partitions, bytes and bytes/s. Null when nothing moves.
// REQUIRES for both: the view is set.
nlohmann::ordered_json transition_json(const ClusterState& cluster, const StatusReplies& replies);

// {transition, rate_max, paused}: the above and the throttle.
std::string migration_json(const ClusterState& cluster, const StatusReplies& replies);

}  // namespace torc::node

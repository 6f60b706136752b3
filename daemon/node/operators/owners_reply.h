// The answer to TORC.OWNERS: the members that own a key, and their liveness. Pure.
#pragma once

#include <string>
#include <string_view>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

// REQUIRES: the view is set.
OwnersReply owners_reply(const ClusterState& cluster, std::string_view key);

// "joining", "active", "out", "leaving" or "dataless".
const char* state_of(const pb::TopologyMember& member);
// Where clients reach the member, as HOST:PORT; empty while that is unknown after a move.
std::string client_text(const ClusterState& cluster, NodeId id);
// The host name that the member advertises to clients; empty if it has none.
std::string client_host_of(const Runtime& runtime, const ClusterState& cluster, NodeId id);

}  // namespace torc::node

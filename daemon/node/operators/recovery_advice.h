// What to type about members that are down. The advice follows the rules by which changes and
// replacements are admitted, so it names only commands that this cluster would accept. Pure.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/state/cluster_view.h"

namespace torc::node {

// `peer` is the peer address of a running member; `in_doubt` names those whose disks are. Commands
// are in backticks.
// REQUIRES: `down` holds members of the view, at least one.
std::string recovery_advice(const ClusterView& view, const std::set<NodeId>& down,
                            const std::vector<std::string>& in_doubt, std::string_view peer);

}  // namespace torc::node

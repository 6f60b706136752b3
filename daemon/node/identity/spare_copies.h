// Spare copies: whether a member that loses its disk can get its data from the others. Pure.
#pragma once

#include <functional>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/identity/identity.pb.h"

namespace torc::node {

// For each partition that the member owns, a read quorum of its owners can give a copy, so that
// nothing that was acknowledged is missing in all of them. The member itself is not asked.
bool has_spare_copies(const ClusterView& view, NodeId member,
                      const std::function<bool(NodeId)>& can_give);
// Likewise, while all others are up.
bool has_spare_copies(const ClusterView& view, NodeId member);
// Whether at least one other owner of each can.
bool has_spare_copy(const ClusterView& view, NodeId member,
                    const std::function<bool(NodeId)>& can_give);
// Whether the other owners of each that can are a majority of its owners, and so serve it while the
// member gets a copy. With two owners they never are.
bool has_spare_quorum(const ClusterView& view, NodeId member,
                      const std::function<bool(NodeId)>& can_give);

// REQUIRES: the view is set.
// `newer`: an epoch that no longer names this daemon, and may have other members.
pb::Place place_of_self(const Runtime& runtime, const ClusterState& cluster,
                        const membership::Topology* newer = nullptr);

// Without it the other voter is no majority, and cannot admit an empty daemon in its place.
bool is_one_of_two_voters(const ClusterView& view, NodeId member);

}  // namespace torc::node

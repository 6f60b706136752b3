// Which members get the votes. With three racks or more, no rack gets half of them, so a majority
// outlasts the loss of any one rack. Pure; the result is stored in each epoch, so daemons never
// have to agree on this rule.
#pragma once

#include <functional>
#include <set>

#include "membership/node_id.h"
#include "membership/topology.pb.h"

namespace torc::membership {

using IsDown = std::function<bool(NodeId)>;

// The voters among the members for which `is_candidate` holds. That is all of them, but in the
// largest of three racks or more: it gets half as many votes as the others together, or as many as
// the second largest if that is more. These go first to members that run, then to present voters.
// Members that name no rack share one.
std::set<NodeId> choose_voters(const pb::TopologyBody& body,
                               const std::function<bool(const pb::TopologyMember&)>& is_candidate,
                               const IsDown& is_down);

// Makes standbys of the members that may vote and are not chosen.
void assign_votes(pb::TopologyBody& body, const IsDown& is_down);

// The voters once all data has moved.
std::set<NodeId> future_voters(
    const pb::TopologyBody& body, const IsDown& is_down = [](NodeId) { return false; });

}  // namespace torc::membership

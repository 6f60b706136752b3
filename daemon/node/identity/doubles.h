// Doubles: two members under one name, while one of them takes the other's place. Pure.
#pragma once

#include <set>
#include <string>

#include "membership/node_id.h"
#include "membership/topology.pb.h"

namespace torc::node {

// Where one member takes over another's name and both own something, both stand in one table. Of
// two such members one gets another name, under which it can be removed: the one that is `down`, or
// else that was there first.
void rename_doubles(pb::TopologyBody& body, const std::set<NodeId>& down = {});
bool has_made_up_name(const pb::TopologyMember& member);
// A member that has lost this name and is still there; null if there is none.
const pb::TopologyMember* find_renamed(const pb::TopologyBody& body, const std::string& name);
// Whether one of the two has come to take the other's place, also if one was renamed since.
bool are_doubles(const pb::TopologyMember& one, const pb::TopologyMember& other);
// It joins in the place of another member.
bool is_heir(const pb::TopologyBody& body, const pb::TopologyMember& member);

}  // namespace torc::node

// Who has joined, left or was removed between two epochs, in lines for the log. Pure.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "membership/topology.h"

namespace torc::node {

// The record does not tell `torc leave` from `torc remove`, but only a live member can leave, and
// only a dead one be removed. `is_live` is asked about members of `before`.
std::vector<std::string> member_changes(const membership::Topology& before,
                                        const membership::Topology& after,
                                        const std::function<bool(NodeId)>& is_live);

}  // namespace torc::node

// Questions to a list of owners, which is short and in the order of the ring. Pure.
#pragma once

#include <algorithm>
#include <span>

#include "membership/node_id.h"

namespace torc::node {

inline bool contains(std::span<const NodeId> owners, NodeId member) {
  return std::ranges::find(owners, member) != owners.end();
}

// So many of `owners` include one of every majority of them.
constexpr size_t read_quorum(size_t owners) {
  return (owners + 1) / 2;
}

}  // namespace torc::node

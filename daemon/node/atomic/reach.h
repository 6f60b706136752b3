// Reach: how well the links of a member would let it lead the keys of a partition, by what the
// StreamWatch has found. Used by the AtomicDesk.
#pragma once

#include <cstdint>

#include "daemon/node/base/context.h"

namespace torc::node {

// Of a majority of the partition's present owners, and of its next ones.
enum class Reach {
  kNone,
  kBad,  // by a link that is slow or loses large messages; or its link to this daemon is one
  kGood,
};

// kGood for a member of which no cut or bad link is known, even if too few owners run.
Reach reach_of(const NodeContext& context, NodeId member, uint32_t partition);

}  // namespace torc::node

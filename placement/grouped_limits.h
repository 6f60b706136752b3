// The limits that every table of `grouped` keeps. The policy leaves a table alone while it is
// within them, and the ring checker verifies them. Pure.
#pragma once

#include <span>

#include "placement/reassignment.h"
#include "placement/share.h"
#include "placement/sharing.h"

namespace torc::placement {

// A member owns 0.9 to 1.1 of its share, or its share rounded to whole partitions.
Limits owned_limits(const Share& share);

// A member leads 0.8 to 1.2 of its share divided by `width`, the number of owners in a row. With
// few partitions, the limits widen to what even_heads() can reach.
Limits led_limits(const Share& share, uint32_t width);

// There are at most two sets for each member with weight. With three owners in a row, a member
// shares keys with at most 7 others on average, which is a sixth more than one set for each member
// needs.
Sharing sharing_limits(std::span<const RingMember> members, uint32_t width);

}  // namespace torc::placement

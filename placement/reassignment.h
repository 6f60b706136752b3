// Reassignment: changes the previous table so that every member owns a number of partitions within
// its limits, every row is full and the rack rule holds, with the fewest new owners. Remaining
// owners keep their place in the row, and a new owner takes the place of the one it replaces. Pure;
// called by the policies.
#pragma once

#include <span>
#include <vector>

#include "placement/policy.h"

namespace torc::placement {

// How many partitions a member may own.
struct Limits {
  uint32_t least = 0;
  uint32_t most = 0;
};

// A table as the input of a reassignment.
PreviousOwners as_previous(const OwnerTable& table);

// REQUIRES: limits by member, {0, 0} for those without weight; a table within them exists, as one
// does whenever each member's fair share lies within its limits.
OwnerTable reassign(const PreviousOwners& previous, const PolicyInput& input,
                    std::span<const Limits> limits);

}  // namespace torc::placement

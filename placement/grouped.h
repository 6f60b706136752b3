// The policy `grouped`: the table has about as many distinct sets of owners as there are members
// (copysets; Cidon et al., USENIX ATC 2013), and each member leads about one of them. Every table
// keeps the limits of grouped_limits.h, and a previous table that keeps them is returned unchanged.
// Pure; called by next_table.
#pragma once

#include "placement/policy.h"

namespace torc::placement {

OwnerTable claim_grouped(const PolicyInput& input);

}  // namespace torc::placement

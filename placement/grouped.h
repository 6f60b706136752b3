// The policy `grouped`: the table has about as many distinct sets of owners as there are members
// (copysets; Cidon et al., USENIX ATC 2013), so a member shares keys with few others. Each set has
// one first owner. Pure; called by next_table.
#pragma once

#include "placement/policy.h"

namespace torc::placement {

OwnerTable claim_grouped(const PolicyInput& input);

}  // namespace torc::placement

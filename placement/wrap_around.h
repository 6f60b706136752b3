// The wrap-around rule (McNaughton, Management Science, 1959): the members take runs of partitions,
// rack after rack, and go on at the table's start when they reach its end. Every member is within
// one partition of its share, and there are no more sets of owners than members. Pure; `grouped`
// falls back on it, since it always succeeds but ignores the previous table.
#pragma once

#include "placement/policy.h"

namespace torc::placement {

// The heads of the table are not spread.
OwnerTable wrap_around(const PolicyInput& input);

}  // namespace torc::placement

// The heads: which owner comes first in a partition's list and leads its writes. Evening them
// exchanges places within the lists, so no data moves. Afterwards each member heads the partitions
// it owns divided by the length of the lists, rounded up or down. Pure; called by the policies
// `balanced` and `grouped`.
#pragma once

#include "placement/owner_table.h"

namespace torc::placement {

// Leaves heads alone where it can. REQUIRES: all rows of the same length; `members` counts them.
void even_heads(OwnerTable& table, size_t members);

}  // namespace torc::placement

// Copies: whether the owners of each key hold the same, as their disks tell. Simulator only.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/cluster.h"

namespace torc::sim {

// What differs first, in words; empty when all copies of these keys are equal. With `purged`, keys
// that were deleted or have expired must be gone, too. Nothing is read through the daemons.
std::string compare_copies(Cluster& cluster, const std::vector<std::string>& keys, bool purged);

// An intent, a decision, or a page that no root names, on a machine that runs; empty if there is
// none.
std::string find_leftover(Cluster& cluster);

}  // namespace torc::sim

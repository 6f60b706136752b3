// Checks that the daemons of a grouped cluster route cluster clients alike. Used by the simulation
// and by scenarios.
#pragma once

#include <string>

#include "tests/sim/cluster.h"

namespace torc::sim {

// Returns a partition for which the running members name different masters, or one that does not
// run, in words. Returns nothing if there is none.
std::string compare_masters(Cluster& cluster);

}  // namespace torc::sim

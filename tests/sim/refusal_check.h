// The check that refused commands change nothing. Linearizability excuses every write that ended in
// an error, so it would not notice a queue that failing pops have emptied. Simulator only.
#pragma once

#include "tests/sim/cluster.h"
#include "tests/sim/random.h"

namespace torc::sim {

enum class DiskTrouble : uint8_t {
  kFull,     // below the reserve: pops must go on, and pushes must be refused
  kNoSpace,  // not even deletions fit: all must be refused
  kErrors,   // each write fails: one pop may be in doubt
};

// Fills a queue, and gives most of its owners' disks that trouble. Workers at all daemons then push
// and pop, and afterwards the jobs are counted. A wrong count becomes the cluster's verdict.
// REQUIRES: the cluster is healthy, and no other request runs. It may have alarms afterwards.
void check_refusals(Cluster& cluster, DiskTrouble trouble, Random random);

}  // namespace torc::sim

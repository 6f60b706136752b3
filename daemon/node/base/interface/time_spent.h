// TimeSpent: where the time of a request has gone, for the slow log. All time that these two fields
// leave is a wait for daemons and disks. A plain value.
#pragma once

#include "membership/instant.h"

namespace torc::node {

struct TimeSpent {
  // Other commands had one of its keys, in this daemon's queue or by a lock at an owner.
  Duration waiting_for_key{};
  // Its batch ran, or waited for a thread or for memory to do so.
  Duration running{};
};

}  // namespace torc::node

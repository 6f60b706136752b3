// A local search that brings the loads of a plan within their limits. Each step moves partitions
// from one list of owners to another, and is the one that lowers the penalties the most for the
// copies that it moves and the sets that it adds. Pure; called by `grouped`.
#pragma once

#include "placement/copyset_plan.h"

namespace torc::placement {

// The search ends when the plan is balanced, when no step helps, or after a fixed amount of work.
// REQUIRES: every partition has a set, and no seat is vacant.
void balance_loads(CopysetPlan& plan);

}  // namespace torc::placement

// Seating: adapts the sets of the previous table to today's members, so that each member leads a
// set, few other sets remain, no seat is vacant, and the sizes add up to all partitions. The loads
// may still be outside their limits afterwards. Pure; called by `grouped`.
#pragma once

#include "placement/copyset_plan.h"

namespace torc::placement {

// If exactly one member owns nothing although it should, it takes every vacant seat that it fits.
void seat_replacement(CopysetPlan& plan);

// A set is spare if its head leads a larger one. The largest `spare_sets_max` of those remain.
// REQUIRES: the plan is tidy.
void seat_members(CopysetPlan& plan, size_t spare_sets_max);

size_t spare_sets(const CopysetPlan& plan);

}  // namespace torc::placement

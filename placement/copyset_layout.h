// The layout decides which partitions each set of a plan gets. A partition stays with as many of
// its owners as it can, and what a set gives away comes from its shortest runs, so that the table
// keeps long runs of equal rows. Pure; called by `grouped`.
#pragma once

#include <span>
#include <vector>

#include "placement/copyset_plan.h"

namespace torc::placement {

// Consecutive partitions with the same owners.
struct PartitionRun {
  uint32_t first = 0;
  Copyset set;
};

// The runs of a table, with vacant seats for the owners that are missing or cannot stay.
std::vector<PartitionRun> runs_of(const PreviousOwners& table, const PolicyInput& input);

CopysetPlan plan_of(std::span<const PartitionRun> runs, const PolicyInput& input);

// REQUIRES: every partition has a set, and no seat is vacant; `before` covers all partitions.
OwnerTable lay_out(const CopysetPlan& plan, std::vector<PartitionRun> before);

}  // namespace torc::placement

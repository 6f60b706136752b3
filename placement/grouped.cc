#include "placement/grouped.h"

#include <algorithm>
#include <vector>

#include "placement/copyset_layout.h"
#include "placement/copyset_search.h"
#include "placement/grouped_limits.h"
#include "placement/heads.h"
#include "placement/seating.h"
#include "placement/wrap_around.h"

namespace torc::placement {
namespace {

constexpr size_t kMembersPerSpareSet = 10;
constexpr size_t kDissolvedSetsMax = 2;

bool has_few_sets(const OwnerTable& table, const PolicyInput& input) {
  const Sharing sharing = sharing_of(table, input.members.size());
  const Sharing most = sharing_limits(input.members, input.racks.row_owners);
  return sharing.sets <= most.sets && sharing.pairs <= most.pairs;
}

// Dissolving a set moves all its partitions, so a change dissolves only a few spare sets, and none
// while they are rare. A table with more spare sets than members was not made by this policy.
size_t spare_sets_to_keep(const CopysetPlan& plan) {
  const size_t members = plan.members().size();
  const size_t spare = spare_sets(plan);
  if (spare > members) return 0;
  return std::max(members / kMembersPerSpareSet, spare - std::min(spare, kDissolvedSetsMax));
}

// The plan of a table whose shares are right, once its heads are evened out.
CopysetPlan with_even_heads(OwnerTable table, const PolicyInput& input) {
  even_heads(table, input.members.size());
  return plan_of(runs_of(as_previous(table), input), input);
}

// Moves single partitions as `balanced` does, which always reaches the limits but adds sets.
CopysetPlan reassigned(const OwnerTable& table, const PolicyInput& input) {
  std::vector<Limits> limits;
  for (const Share& share : fair_shares(input.members, input.racks, input.partitions)) {
    limits.push_back(owned_limits(share));
  }
  return with_even_heads(reassign(as_previous(table), input, limits), input);
}

}  // namespace

// Each attempt moves more data than the one before it. The last one always keeps the limits, so the
// first one accepts every table that this function returns.
OwnerTable claim_grouped(const PolicyInput& input) {
  const PreviousOwners nobody;
  const std::vector<PartitionRun> before =
      runs_of(input.previous ? *input.previous : nobody, input);
  const CopysetPlan old_plan = plan_of(before, input);

  CopysetPlan kept = old_plan;
  seat_replacement(kept);
  if (kept.is_balanced()) {
    OwnerTable table = lay_out(kept, before);
    if (has_few_sets(table, input)) return table;
  }

  for (const size_t spare_sets_max : {spare_sets_to_keep(old_plan), size_t{0}}) {
    CopysetPlan plan = old_plan;
    seat_members(plan, spare_sets_max);
    balance_loads(plan);
    OwnerTable table = lay_out(plan, before);
    if (!plan.is_balanced()) table = lay_out(reassigned(table, input), before);
    if (has_few_sets(table, input)) return table;
  }
  return lay_out(with_even_heads(wrap_around(input), input), before);
}

}  // namespace torc::placement

#include "placement/balanced.h"

#include <vector>

#include "placement/heads.h"
#include "placement/reassignment.h"
#include "placement/rendezvous.h"
#include "placement/share.h"

namespace torc::placement {

OwnerTable claim_balanced(const PolicyInput& input) {
  // The reassignment rounds each share down or up: members that already own more keep more.
  std::vector<Limits> limits;
  for (const Share& share : fair_shares(input.members, input.racks, input.partitions)) {
    limits.push_back({share.floor(), share.ceil()});
  }
  OwnerTable table = input.previous ? reassign(*input.previous, input, limits)
                                    : reassign(as_previous(claim_rendezvous(input)), input, limits);
  even_heads(table, input.members.size());
  return table;
}

}  // namespace torc::placement

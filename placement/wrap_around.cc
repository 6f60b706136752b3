#include "placement/wrap_around.h"

#include <algorithm>
#include <numeric>
#include <vector>

#include "placement/share.h"

namespace torc::placement {
namespace {

// Rounds each share down or up, so that the sum and the rack rule hold.
std::vector<uint32_t> quotas_of(const PolicyInput& input) {
  const std::vector<Share> shares = fair_shares(input.members, input.racks, input.partitions);
  std::vector<uint32_t> quotas;
  std::vector<uint32_t> rack_room(input.racks.count, input.partitions * input.racks.per_rack_max);
  uint32_t left = input.partitions * input.racks.row_owners;
  for (size_t m = 0; m < shares.size(); ++m) {
    quotas.push_back(shares[m].floor());
    rack_room[input.racks.of[m]] -= quotas[m];
    left -= quotas[m];
  }
  for (size_t m = 0; m < shares.size() && left > 0; ++m) {
    if (quotas[m] == shares[m].ceil() || rack_room[input.racks.of[m]] == 0) continue;
    ++quotas[m];
    --rack_room[input.racks.of[m]];
    --left;
  }
  return quotas;
}

}  // namespace

OwnerTable wrap_around(const PolicyInput& input) {
  const std::vector<uint32_t> quotas = quotas_of(input);
  std::vector<MemberIndex> order(quotas.size());
  std::ranges::iota(order, MemberIndex{0});
  std::ranges::stable_sort(order, {}, [&](MemberIndex m) { return input.racks.of[m]; });
  OwnerTable table(input.partitions, input.replication);
  uint32_t next = 0;
  for (const MemberIndex m : order) {
    for (uint32_t i = 0; i < quotas[m]; ++i) table.append(next++ % input.partitions, m);
  }
  return table;
}

}  // namespace torc::placement

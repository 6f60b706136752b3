#include "placement/sharing.h"

#include <algorithm>
#include <set>
#include <vector>

namespace torc::placement {
namespace {

// The distinct pairs of owners in the rows that `counts`.
template <typename Counts>
uint64_t count_pairs(const OwnerTable& table, size_t members, Counts counts) {
  std::vector<bool> seen(members * members, false);
  uint64_t pairs = 0;
  for (uint32_t p = 0; p < table.partitions(); ++p) {
    const auto row = table.row(p);
    for (const MemberIndex a : row) {
      for (const MemberIndex b : row) {
        if (a >= b || seen[a * members + b] || !counts(row.size(), a, b)) continue;
        seen[a * members + b] = true;
        ++pairs;
      }
    }
  }
  return pairs;
}

bool loses_majority(size_t owners, size_t failed) {
  return 2 * failed >= owners;
}

}  // namespace

Sharing sharing_of(const OwnerTable& table, size_t members) {
  std::set<std::vector<MemberIndex>> sets;
  for (uint32_t p = 0; p < table.partitions(); ++p) {
    if (p > 0 && std::ranges::equal(table.row(p), table.row(p - 1))) continue;
    std::vector<MemberIndex> set(table.row(p).begin(), table.row(p).end());
    std::ranges::sort(set);
    sets.insert(std::move(set));
  }
  return {sets.size(), sharing_pairs(table, members)};
}

uint64_t sharing_pairs(const OwnerTable& table, size_t members) {
  return count_pairs(table, members, [](size_t, MemberIndex, MemberIndex) { return true; });
}

uint64_t stopping_pairs(const OwnerTable& table, size_t members, size_t candidates) {
  std::vector<bool> stops_alone(members, false);
  for (uint32_t p = 0; p < table.partitions(); ++p) {
    if (!loses_majority(table.row(p).size(), 1)) continue;
    for (const MemberIndex owner : table.row(p)) stops_alone[owner] = true;
  }
  const auto pairs_among = [](uint64_t count) { return count * (count - 1) / 2; };
  const auto alone = static_cast<size_t>(std::ranges::count(stops_alone, true));
  const uint64_t together =
      count_pairs(table, members, [&](size_t owners, MemberIndex a, MemberIndex b) {
        return loses_majority(owners, 2) && !stops_alone[a] && !stops_alone[b];
      });
  return pairs_among(candidates) - pairs_among(candidates - alone) + together;
}

}  // namespace torc::placement

// Quorum: tells which sets of a round's replicas are enough. While a partition moves, it has two
// groups of replicas, the old owners and the new ones, and a quorum needs enough of each. At other
// times the two groups are the same. Pure.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>

namespace torc::node {

// Bit i stands for replica i of a round.
using ReplicaSet = uint32_t;

// Counts the replicas in the set. For such small sets this is far quicker than std::popcount, which
// is a function call on baseline x86-64.
constexpr uint32_t count_of(ReplicaSet set) {
  uint32_t count = 0;
  do count += static_cast<uint32_t>(0x4332'3221'3221'2110ULL >> (set & 15) * 4 & 15);
  while ((set >>= 4) != 0);
  return count;
}

template <typename Visit>
void for_each_of(ReplicaSet owners, Visit visit) {
  for (; owners != 0; owners &= owners - 1) visit(static_cast<uint32_t>(std::countr_zero(owners)));
}

class Quorum {
 public:
  struct Group {
    ReplicaSet members = 0;
    uint32_t needed = 0;

    uint32_t size() const { return count_of(members); }
    uint32_t lacks(ReplicaSet set) const {
      return needed - std::min(needed, count_of(members & set));
    }
    bool is_met_by(ReplicaSet set) const { return count_of(members & set) >= needed; }
    bool operator==(const Group&) const = default;
  };

  Quorum() = default;  // Any set meets this quorum, even the empty one.
  Quorum(Group from, Group to) : from_(from), to_(to) {}

  bool is_met_by(ReplicaSet set) const {
    return from_.is_met_by(set) && (to_.members == from_.members || to_.is_met_by(set));
  }
  // Returns how many more replicas `set` needs in the group that lacks the most.
  uint32_t lacks(ReplicaSet set) const { return std::max(from_.lacks(set), to_.lacks(set)); }
  bool are_majorities() const {
    return 2 * from_.needed > from_.size() && 2 * to_.needed > to_.size();
  }
  // Returns a group of which `set` has too few. REQUIRES: !is_met_by(set).
  const Group& missed_by(ReplicaSet set) const { return from_.is_met_by(set) ? to_ : from_; }
  // Returns the quorum that counts only the old owners.
  Quorum of_old() const { return {from_, from_}; }
  bool operator==(const Quorum&) const = default;

 private:
  Group from_;
  Group to_;
};

}  // namespace torc::node

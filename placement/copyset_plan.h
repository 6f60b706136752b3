// CopysetPlan: a table without the numbers of its partitions: the lists of owners, how many
// partitions each list has, and the loads that follow for the members. Distinct owners and the rack
// rule hold at every step. Used by `grouped` only.
#pragma once

#include <span>
#include <vector>

#include "placement/load.h"
#include "placement/policy.h"

namespace torc::placement {

using Owners = std::vector<MemberIndex>;

struct Copyset {
  Owners owners;     // the head first; kNobody: a vacant seat
  int32_t size = 0;  // partitions
};

class CopysetPlan {
 public:
  // The plan starts without sets.
  explicit CopysetPlan(const PolicyInput& input);

  const PolicyInput& input() const { return input_; }
  uint32_t width() const { return input_.racks.row_owners; }
  const std::vector<Copyset>& sets() const { return sets_; }
  // The members with weight.
  const std::vector<MemberIndex>& members() const { return members_; }
  const Share& share(MemberIndex member) const { return shares_[member]; }
  const Load& owned(MemberIndex member) const { return owned_[member]; }
  const Load& led(MemberIndex member) const { return led_[member]; }
  // The partitions that no set has; negative if the sets have too many.
  int32_t unassigned() const { return unassigned_; }
  // The size of an average set if each member leads one; at least 1.
  int32_t usual_size() const;
  // The partitions that a set gains or loses at a time. Smaller steps would break up more runs.
  int32_t resize_step() const;

  // Whether every partition has a set without a vacant seat, and every load is within its limits.
  bool is_balanced() const;
  // Whether some set has exactly these owners, in any order.
  bool has_set(std::span<const MemberIndex> owners) const;
  // By how much the penalties would fall if `member` had `change` more partitions at `place`.
  int64_t gain(MemberIndex member, uint32_t place, int32_t change) const;

  void add(Copyset set);
  // A set of size 0 keeps its index until tidy().
  void resize(size_t set, int32_t change);
  void set_owners(size_t set, Owners owners);
  void seat(size_t set, uint32_t place, MemberIndex member);
  // Gives `count` partitions of a set to `owners`, and drops the set if it has none left.
  void move(size_t set, const Owners& owners, int32_t count);
  // Merges equal lists, drops empty ones, and sorts the others by size, the largest first.
  void tidy();

 private:
  void add_loads(const Owners& owners, int32_t change);

  const PolicyInput& input_;
  std::vector<Share> shares_;  // by member, as the loads
  std::vector<Load> owned_;
  std::vector<Load> led_;
  std::vector<MemberIndex> members_;
  std::vector<Copyset> sets_;
  int32_t unassigned_;
};

}  // namespace torc::placement

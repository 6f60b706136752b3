#include "placement/copyset_plan.h"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "placement/grouped_limits.h"

namespace torc::placement {

CopysetPlan::CopysetPlan(const PolicyInput& input)
    : input_(input),
      shares_(fair_shares(input.members, input.racks, input.partitions)),
      unassigned_(static_cast<int32_t>(input.partitions)) {
  for (size_t m = 0; m < shares_.size(); ++m) {
    const Share& share = shares_[m];
    owned_.emplace_back(share, owned_limits(share));
    led_.emplace_back(Share{share.numerator, share.denominator * width()},
                      led_limits(share, width()));
    if (input.members[m].weight > 0) members_.push_back(static_cast<MemberIndex>(m));
  }
}

int32_t CopysetPlan::usual_size() const {
  return std::max(1, static_cast<int32_t>(input_.partitions / members_.size()));
}

int32_t CopysetPlan::resize_step() const {
  return std::max(1, usual_size() / 16);
}

bool CopysetPlan::is_balanced() const {
  const auto is_full = [](const Copyset& set) {
    return !std::ranges::contains(set.owners, kNobody);
  };
  return unassigned_ == 0 && std::ranges::all_of(owned_, &Load::is_within_limits) &&
         std::ranges::all_of(led_, &Load::is_within_limits) && std::ranges::all_of(sets_, is_full);
}

bool CopysetPlan::has_set(std::span<const MemberIndex> owners) const {
  return std::ranges::any_of(sets_, [&](const Copyset& set) {
    return set.size > 0 && std::ranges::all_of(owners, [&](MemberIndex owner) {
             return std::ranges::contains(set.owners, owner);
           });
  });
}

int64_t CopysetPlan::gain(MemberIndex member, uint32_t place, int32_t change) const {
  return owned_[member].gain(change) + (place == 0 ? led_[member].gain(change) : 0);
}

void CopysetPlan::add(Copyset set) {
  add_loads(set.owners, set.size);
  sets_.push_back(std::move(set));
}

void CopysetPlan::resize(size_t set, int32_t change) {
  add_loads(sets_[set].owners, change);
  sets_[set].size += change;
}

void CopysetPlan::set_owners(size_t set, Owners owners) {
  add_loads(sets_[set].owners, -sets_[set].size);
  sets_[set].owners = std::move(owners);
  add_loads(sets_[set].owners, sets_[set].size);
}

void CopysetPlan::seat(size_t set, uint32_t place, MemberIndex member) {
  Owners owners = sets_[set].owners;
  owners[place] = member;
  set_owners(set, std::move(owners));
}

void CopysetPlan::move(size_t set, const Owners& owners, int32_t count) {
  const auto to =
      static_cast<size_t>(std::ranges::find(sets_, owners, &Copyset::owners) - sets_.begin());
  if (to == sets_.size()) sets_.push_back({owners, 0});
  resize(to, count);
  resize(set, -count);
  if (sets_[set].size == 0) sets_.erase(sets_.begin() + static_cast<std::ptrdiff_t>(set));
}

void CopysetPlan::tidy() {
  std::map<Owners, int32_t> sizes;
  for (Copyset& set : sets_) {
    if (set.size > 0) sizes[std::move(set.owners)] += set.size;
  }
  sets_.clear();
  for (const auto& [owners, size] : sizes) sets_.push_back({owners, size});
  std::ranges::stable_sort(sets_, std::greater{}, &Copyset::size);
}

void CopysetPlan::add_loads(const Owners& owners, int32_t change) {
  unassigned_ -= change;
  if (owners[0] != kNobody) led_[owners[0]].add(change);
  for (const MemberIndex owner : owners) {
    if (owner != kNobody) owned_[owner].add(change);
  }
}

}  // namespace torc::placement

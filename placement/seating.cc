#include "placement/seating.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>

#include "placement/replica_grid.h"

namespace torc::placement {
namespace {

// Sizes are fitted in steps up to this many usual sets, and reset after a larger change.
constexpr int32_t kFittedSetsMax = 64;
constexpr int64_t kSecondHeadPenalty = 8 * Load::kHalfwayPenalty;
// The pairs of a seat and a member that the trial orders may weigh in all.
constexpr size_t kSeatingWorkMax = 500'000;

// What each member should lead, in whole partitions that add up to all of them.
std::vector<int32_t> head_quotas(const CopysetPlan& plan) {
  constexpr uint64_t kPartition = 1 << 16;  // one partition, in fixed point
  std::vector<int32_t> quotas(plan.input().members.size(), 0);
  uint64_t sum = kPartition / 2;
  for (const MemberIndex m : plan.members()) {
    const uint64_t before = sum / kPartition;
    sum += plan.share(m).numerator * kPartition / (plan.share(m).denominator * plan.width());
    quotas[m] = static_cast<int32_t>(sum / kPartition - before);
  }
  return quotas;
}

// Gives a set that has lost its head to a member that leads nothing, by preference one of its own.
void find_head(CopysetPlan& plan, size_t set) {
  const auto leads_nothing = [&](MemberIndex m) {
    return m != kNobody && plan.led(m).count() == 0;
  };
  Owners owners = plan.sets()[set].owners;
  if (const auto owner = std::ranges::find_if(owners, leads_nothing); owner != owners.end()) {
    std::swap(owners[0], *owner);
  } else {
    const auto other = std::ranges::find_if(plan.members(), [&](MemberIndex m) {
      return leads_nothing(m) && fits(plan.input().racks, owners, 0, m);
    });
    if (other == plan.members().end()) return;
    owners[0] = *other;
  }
  plan.set_owners(set, std::move(owners));
}

// Each member keeps the largest set that it leads, or gets a new one with vacant seats. Of the
// other sets, only the largest remain.
void choose_sets(CopysetPlan& plan, const std::vector<int32_t>& quotas, size_t spare_sets_max) {
  std::vector<bool> leads(quotas.size(), false);
  size_t spare_sets = 0;
  for (size_t s = 0; s < plan.sets().size(); ++s) {
    if (plan.sets()[s].owners[0] == kNobody) find_head(plan, s);
    const MemberIndex head = plan.sets()[s].owners[0];
    if (head != kNobody && !leads[head]) {
      leads[head] = true;
    } else if (head == kNobody || ++spare_sets > spare_sets_max) {
      plan.resize(s, -plan.sets()[s].size);
    }
  }
  for (const MemberIndex m : plan.members()) {
    if (leads[m] || quotas[m] == 0) continue;
    Owners owners(plan.width(), kNobody);
    owners[0] = m;
    plan.add({std::move(owners), quotas[m]});
  }
  plan.tidy();
}

// After a large change the old sizes mean little, so each member leads one set of its quota.
void reset_sizes(CopysetPlan& plan, std::vector<int32_t> quotas) {
  for (size_t s = 0; s < plan.sets().size(); ++s) {
    const Copyset& set = plan.sets()[s];
    plan.resize(s, std::exchange(quotas[set.owners[0]], 0) - set.size);
  }
  plan.tidy();
}

// Grows or shrinks the sets whose heads gain the most from it, until they have all partitions.
void fit_sizes(CopysetPlan& plan) {
  const int32_t step_max = plan.resize_step();
  while (plan.unassigned() != 0) {
    const int32_t step = std::clamp(plan.unassigned(), -step_max, step_max);
    std::optional<size_t> best;
    int64_t best_gain = 0;
    for (size_t s = 0; s < plan.sets().size(); ++s) {
      const Copyset& set = plan.sets()[s];
      if (set.size == 0) continue;
      const int64_t gain = plan.led(set.owners[0]).gain(step);
      if (best && gain <= best_gain) continue;
      best = s;
      best_gain = gain;
    }
    plan.resize(*best, std::max(step, -plan.sets()[*best].size));
  }
  plan.tidy();
}

struct Seat {
  size_t set = 0;
  uint32_t place = 0;
};

// Gives a vacant seat to the member that gains the most from it, and returns that gain. A set that
// becomes equal to another counts against the gain, since it would have two heads.
int64_t fill_seat(CopysetPlan& plan, const Seat& seat) {
  const Copyset& set = plan.sets()[seat.set];
  const bool is_last = std::ranges::count(set.owners, kNobody) == 1;
  Owners owners = set.owners;
  MemberIndex best = kNobody;
  int64_t best_gain = INT64_MIN;
  for (const MemberIndex m : plan.members()) {
    int64_t gain = plan.gain(m, seat.place, set.size);
    if (gain <= best_gain || !fits(plan.input().racks, set.owners, seat.place, m)) continue;
    owners[seat.place] = m;
    if (is_last && plan.has_set(owners)) gain -= kSecondHeadPenalty;
    if (gain <= best_gain) continue;
    best = m;
    best_gain = gain;
  }
  plan.seat(seat.set, seat.place, best);
  return best_gain;
}

int64_t fill_from(CopysetPlan& plan, const std::vector<Seat>& seats, size_t first) {
  int64_t gain = 0;
  for (size_t i = 0; i < seats.size(); ++i)
    gain += fill_seat(plan, seats[(first + i) % seats.size()]);
  return gain;
}

// The last seats may not fit the members that still lack one, so several orders are tried.
void fill_seats(CopysetPlan& plan) {
  std::vector<Seat> seats;
  for (size_t s = 0; s < plan.sets().size(); ++s) {
    for (uint32_t place = 0; place < plan.width(); ++place) {
      if (plan.sets()[s].owners[place] == kNobody) seats.push_back({s, place});
    }
  }
  if (seats.empty()) return;
  const size_t orders =
      std::min(seats.size(), kSeatingWorkMax / (seats.size() * plan.members().size()));
  size_t best = 0;
  int64_t best_gain = INT64_MIN;
  for (size_t first = 0; first < orders; ++first) {
    if (const int64_t gain = fill_from(plan, seats, first); gain > best_gain) {
      best = first;
      best_gain = gain;
    }
    for (const Seat& seat : seats) plan.seat(seat.set, seat.place, kNobody);
  }
  fill_from(plan, seats, best);
}

}  // namespace

void seat_replacement(CopysetPlan& plan) {
  std::vector<MemberIndex> newcomers = plan.members();
  std::erase_if(newcomers, [&](MemberIndex m) {
    return plan.owned(m).count() > 0 || plan.owned(m).is_within_limits();
  });
  if (newcomers.size() != 1) return;
  for (size_t s = 0; s < plan.sets().size(); ++s) {
    const Owners& owners = plan.sets()[s].owners;
    const auto place = static_cast<uint32_t>(std::ranges::find(owners, kNobody) - owners.begin());
    if (place < plan.width() && fits(plan.input().racks, owners, place, newcomers[0])) {
      plan.seat(s, place, newcomers[0]);
    }
  }
}

size_t spare_sets(const CopysetPlan& plan) {
  const auto has_head = [](const Copyset& set) { return set.owners[0] != kNobody; };
  const auto leads = [&](MemberIndex m) { return plan.led(m).count() > 0; };
  return static_cast<size_t>(std::ranges::count_if(plan.sets(), has_head) -
                             std::ranges::count_if(plan.members(), leads));
}

void seat_members(CopysetPlan& plan, size_t spare_sets_max) {
  const std::vector<int32_t> quotas = head_quotas(plan);
  choose_sets(plan, quotas, spare_sets_max);
  const auto partitions = static_cast<int32_t>(plan.input().partitions);
  if (std::abs(plan.unassigned()) > std::min(partitions / 4, kFittedSetsMax * plan.usual_size())) {
    reset_sizes(plan, quotas);
  }
  fit_sizes(plan);
  fill_seats(plan);
  plan.tidy();
}

}  // namespace torc::placement

#include "placement/copyset_search.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "placement/replica_grid.h"

namespace torc::placement {
namespace {

constexpr size_t kStepsMax = 2000;
// A step looks at about members x width^2 loads, so a large plan gets fewer steps.
constexpr size_t kWorkMax = 8'000'000;

// Gives `count` partitions of a set to other owners.
struct Move {
  size_t set = 0;
  Owners owners;
  int32_t count = 0;
  int64_t score = 0;  // the gain for each copy that it costs
};

class Search {
 public:
  explicit Search(CopysetPlan& plan) : plan_(plan) {}

  void run() {
    std::vector<bool> stuck(plan_.input().members.size(), false);
    const size_t work = plan_.members().size() * plan_.width() * plan_.width();
    for (size_t steps = std::min(kStepsMax, kWorkMax / work); steps > 0; --steps) {
      const MemberIndex member = furthest_out(stuck);
      if (member == kNobody) return;
      best_ = {};
      try_seats(member);
      try_heads(member);
      try_sizes(member);
      if (best_.score == 0) {
        stuck[member] = true;
        continue;
      }
      plan_.move(best_.set, best_.owners, best_.count);
      stuck.assign(stuck.size(), false);
    }
  }

 private:
  // The member outside its limits with the highest penalty; kNobody if only stuck ones are left.
  MemberIndex furthest_out(const std::vector<bool>& stuck) const {
    MemberIndex furthest = kNobody;
    int64_t most = -1;
    for (const MemberIndex m : plan_.members()) {
      const Load& owned = plan_.owned(m);
      const Load& led = plan_.led(m);
      if (stuck[m] || (owned.is_within_limits() && led.is_within_limits())) continue;
      if (owned.penalty() + led.penalty() <= most) continue;
      most = owned.penalty() + led.penalty();
      furthest = m;
    }
    return furthest;
  }

  // What one more set counts for, in copies. The price rises from half a usual set, and has tripled
  // when the sets outnumber the members by a sixth.
  int64_t set_price() const {
    const auto members = static_cast<int64_t>(plan_.members().size());
    const auto spare = std::max<int64_t>(0, std::ssize(plan_.sets()) - members);
    return plan_.usual_size() * (members * members + 72 * spare * spare) / (2 * members * members);
  }

  // Tries to give all of a set, or a part of it, to `owners`, of whom `newcomers` are new to it.
  template <typename Gain, typename MakeOwners>
  void try_parts(size_t set, int64_t newcomers, Gain gain, MakeOwners make_owners) {
    const int32_t size = plan_.sets()[set].size;
    int32_t tried = 0;
    for (const int32_t eighths : {1, 2, 3, 4, 6, 8}) {
      const int32_t count = (size * eighths + 7) / 8;
      if (count == std::exchange(tried, count)) continue;
      const int64_t gained = gain(count);
      if (gained <= 0) return;  // the penalties are convex, so larger parts gain nothing either
      int64_t cost = 1 + count * newcomers + (count < size ? set_price() : 0);
      if (gained / cost <= best_.score) continue;
      Owners owners = make_owners();
      // A set that gets a second head pays the price again.
      if (newcomers == 0 ? count < size : plan_.has_set(owners)) cost += set_price();
      if (gained / cost <= best_.score) continue;
      best_ = {set, std::move(owners), count, gained / cost};
    }
  }

  void try_seat(size_t set, uint32_t place, MemberIndex taker) {
    const Owners& owners = plan_.sets()[set].owners;
    if (!fits(plan_.input().racks, owners, place, taker)) return;
    const auto gain = [&](int32_t count) {
      return plan_.gain(owners[place], place, -count) + plan_.gain(taker, place, count);
    };
    try_parts(set, 1, gain, [&] {
      Owners next = owners;
      next[place] = taker;
      return next;
    });
  }

  // The member gives one of its seats to another, or takes another's.
  void try_seats(MemberIndex member) {
    for (uint32_t place = 0; place < plan_.width(); ++place) {
      const bool gives = plan_.gain(member, place, -1) > 0;
      for (size_t s = 0; s < plan_.sets().size(); ++s) {
        if (!gives) {
          try_seat(s, place, member);
        } else if (plan_.sets()[s].owners[place] == member) {
          for (const MemberIndex taker : plan_.members()) try_seat(s, place, taker);
        }
      }
    }
  }

  // The member changes places with the head of one of its sets, or as the head with another owner.
  void try_heads(MemberIndex member) {
    for (size_t s = 0; s < plan_.sets().size(); ++s) {
      const Owners& owners = plan_.sets()[s].owners;
      for (uint32_t place = 1; place < plan_.width(); ++place) {
        if (owners[0] != member && owners[place] != member) continue;
        const auto gain = [&](int32_t count) {
          return plan_.led(owners[0]).gain(-count) + plan_.led(owners[place]).gain(count);
        };
        try_parts(s, 0, gain, [&] {
          Owners next = owners;
          std::swap(next[0], next[place]);
          return next;
        });
      }
    }
  }

  // One of the member's sets gives partitions to another set, or takes some from it.
  void try_sizes(MemberIndex member) {
    for (size_t own = 0; own < plan_.sets().size(); ++own) {
      const Owners& owners = plan_.sets()[own].owners;
      const auto place = static_cast<uint32_t>(std::ranges::find(owners, member) - owners.begin());
      if (place == plan_.width()) continue;
      const bool gives = plan_.gain(member, place, -1) > 0;
      for (size_t other = 0; other < plan_.sets().size(); ++other) {
        if (other != own) try_size(gives ? own : other, gives ? other : own);
      }
    }
  }

  void try_size(size_t from, size_t to) {
    const int32_t step = plan_.resize_step();
    const Owners& givers = plan_.sets()[from].owners;
    const Owners& takers = plan_.sets()[to].owners;
    const int32_t size = plan_.sets()[from].size;
    const int32_t count = size < 2 * step ? size : step;
    int64_t gain = 0;
    int64_t cost = 1;
    if (givers[0] != takers[0]) {
      gain += plan_.led(givers[0]).gain(-count) + plan_.led(takers[0]).gain(count);
    }
    for (uint32_t place = 0; place < plan_.width(); ++place) {
      if (!std::ranges::contains(takers, givers[place])) {
        gain += plan_.owned(givers[place]).gain(-count);
      }
      if (!std::ranges::contains(givers, takers[place])) {
        gain += plan_.owned(takers[place]).gain(count);
        cost += count;
      }
    }
    if (gain > 0 && gain / cost > best_.score) best_ = {from, takers, count, gain / cost};
  }

  CopysetPlan& plan_;
  Move best_;
};

}  // namespace

void balance_loads(CopysetPlan& plan) {
  Search(plan).run();
}

}  // namespace torc::placement

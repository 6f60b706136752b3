#include <limits>
#include <optional>

#include "placement/ring_checker.h"
#include "placement/wrap_around.h"
#include "tests/placement/golden_tables.h"
#include "tests/placement/table_fixture.h"

namespace torc::placement::grouped_test {
namespace {

const ClaimParameters kUsual{"grouped", 4096, 3, 1};

// `count` machines, each a rack of `daemons` members.
Members machines(size_t count, size_t daemons) {
  Members members = numbered(count * daemons);
  for (size_t m = 0; m < members.size(); ++m) members[m].rack = std::to_string(m / daemons);
  return members;
}

std::map<std::string, double> fair(const Members& members, const RingSnapshot& ring) {
  const Members sorted = by_name(members);
  const auto shares = shares_of(members, ring.partitions(), ring.replication());
  std::map<std::string, double> by_member;
  for (size_t m = 0; m < sorted.size(); ++m) {
    by_member[sorted[m].name] =
        static_cast<double>(shares[m].numerator) / static_cast<double>(shares[m].denominator);
  }
  return by_member;
}

// The figures of a table, counted without the code under test. The loads are relative to the
// shares.
struct Figures {
  double partners = 0;
  double fullest = 0;
  double emptiest = std::numeric_limits<double>::max();
  double most_led = 0;
  size_t sets = 0;
  size_t lists = 0;
  size_t runs = 0;
};

Figures figures_of(const RingSnapshot& ring, const Members& members) {
  Figures figures;
  std::set<std::vector<MemberIndex>> lists;
  std::vector<double> led(members.size(), 0);
  for (uint32_t p = 0; p < ring.partitions(); ++p) {
    ++led[ring.owners(p)[0]];
    if (p > 0 && std::ranges::equal(ring.owners(p), ring.owners(p - 1))) continue;
    ++figures.runs;
    lists.emplace(ring.owners(p).begin(), ring.owners(p).end());
  }
  std::set<std::set<MemberIndex>> sets;
  std::set<std::pair<MemberIndex, MemberIndex>> pairs;
  for (const auto& list : lists) {
    sets.emplace(list.begin(), list.end());
    for (const MemberIndex a : list) {
      for (const MemberIndex b : list) {
        if (a != b) pairs.emplace(a, b);
      }
    }
  }
  figures.lists = lists.size();
  figures.sets = sets.size();
  figures.partners = static_cast<double>(pairs.size()) / static_cast<double>(members.size());
  const auto shares = fair(members, ring);
  const auto owned = ring.owned_counts();
  for (size_t m = 0; m < owned.size(); ++m) {
    const double share = shares.at(ring.members()[m]);
    figures.fullest = std::max(figures.fullest, owned[m] / share);
    figures.emptiest = std::min(figures.emptiest, owned[m] / share);
    figures.most_led = std::max(figures.most_led, led[m] * ring.replication() / share);
  }
  return figures;
}

// The first violation, or that the table is not stable; empty if all is well.
std::string fault_of(const RingSnapshot& ring, const Members& members) {
  if (std::string broken = broken_row(ring, members); !broken.empty()) return broken;
  std::vector<CheckedMember> checked;
  for (const RingMember& member : members) checked.push_back({member});
  const auto violations = check_table(ring, checked, {.policy = "grouped"});
  if (!violations.empty()) return violations.front();
  const RingSnapshot again =
      next(&ring, members, {"grouped", ring.partitions(), ring.replication(), 99});
  return again.encode() == ring.encode() ? "" : "the policy changes its own table";
}

// Random joins and leaves of machines.
struct Walk {
  const char* name;
  uint32_t machines_min;
  uint32_t machines_max;
  uint32_t daemons = 1;  // on a machine; several of them form a rack
  uint32_t racks = 0;    // over which machines of one daemon are scattered
};

class Cluster {
 public:
  Cluster(const Walk& walk, uint32_t weight_max)
      : walk_(walk), weight_max_(weight_max), dice_(walk.machines_max + weight_max) {
    while (machine_count() < (walk.machines_min + walk.machines_max) / 2) join();
  }

  const Members& members() const { return members_; }

  void change() {
    const bool may_join = machine_count() < walk_.machines_max;
    if (machine_count() == walk_.machines_min || (may_join && dice_.below(2) == 0)) {
      join();
      return;
    }
    const auto first = members_.begin() + ptrdiff_t{dice_.below(machine_count())} * walk_.daemons;
    members_.erase(first, first + walk_.daemons);
  }

 private:
  uint32_t machine_count() const { return static_cast<uint32_t>(members_.size()) / walk_.daemons; }

  void join() {
    const std::string machine = std::to_string(dice_.below(1000)) + "." + std::to_string(++joins_);
    std::string rack = walk_.daemons > 1 ? machine : "";
    if (walk_.racks > 0) rack = std::to_string(dice_.below(walk_.racks));
    for (uint32_t d = 0; d < walk_.daemons; ++d) {
      members_.push_back({machine + "-" + std::to_string(d), 1 + dice_.below(weight_max_), rack});
    }
  }

  Walk walk_;
  uint32_t weight_max_;
  Dice dice_;
  Members members_;
  uint32_t joins_ = 0;
};

double moved_over_minimum(const RingSnapshot& before, const Members& were,
                          const RingSnapshot& after, const Members& are) {
  auto had = fair(were, before);
  double minimum = 0;
  for (const auto& [name, share] : fair(are, after)) minimum += std::max(0.0, share - had[name]);
  return static_cast<double>(moved(before, after)) / minimum;
}

void check_walk(const Walk& walk, uint32_t weight_max) {
  constexpr int kChanges = 40;
  INFO(std::string(walk.name), ", weights up to ", weight_max);
  Cluster cluster(walk, weight_max);
  RingSnapshot ring = next(nullptr, cluster.members(), kUsual);
  double moved_mean = 0;
  double runs_mean = 0;
  for (int change = 0; change < kChanges; ++change) {
    const Members were = cluster.members();
    cluster.change();
    const Members& members = cluster.members();
    RingSnapshot after = next(&ring, members, kUsual);
    moved_mean += moved_over_minimum(ring, were, after, members) / kChanges;
    ring = std::move(after);
    REQUIRE(fault_of(ring, members) == "");
    const Figures figures = figures_of(ring, members);
    CHECK(figures.partners <= 7);
    CHECK(figures.fullest <= 1.1 + 1e-9);
    CHECK(figures.emptiest >= 0.9 - 1e-9);
    CHECK(figures.most_led <= 1.2 + 1e-9);
    runs_mean += static_cast<double>(figures.runs) / kChanges;
  }
  CHECK(moved_mean <= (walk.racks > 0 || walk.daemons > 1 ? 3 : 2));
  // A scattered table has about one run for each of its 4096 partitions.
  CHECK(runs_mean < 2048);
}

TEST_CASE("grouped: through joins and leaves, few partners, fair shares and little movement") {
  for (const Walk& walk : std::vector<Walk>{
           {.name = "6 to 14", .machines_min = 6, .machines_max = 14},
           {.name = "20 to 50", .machines_min = 20, .machines_max = 50},
           {.name = "180 to 200", .machines_min = 180, .machines_max = 200},
           {.name = "6 to 14 in 3 racks", .machines_min = 6, .machines_max = 14, .racks = 3},
           {.name = "20 to 50 in 3 racks", .machines_min = 20, .machines_max = 50, .racks = 3},
           {.name = "20 to 50 in 5 racks", .machines_min = 20, .machines_max = 50, .racks = 5},
           {.name = "180 to 200 in 3 racks", .machines_min = 180, .machines_max = 200, .racks = 3},
           {.name = "3 to 6 machines of 4", .machines_min = 3, .machines_max = 6, .daemons = 4},
           {.name = "20 to 25 machines of 8", .machines_min = 20, .machines_max = 25, .daemons = 8},
       }) {
    for (const uint32_t weight_max : {1u, 2u}) check_walk(walk, weight_max);
  }
}

TEST_CASE("grouped: in a first table of equal members, each leads one set, which is one run") {
  for (const Members& members : {numbered(6), numbered(12), numbered(24), numbered(200),
                                 machines(3, 4), machines(5, 4), machines(25, 8)}) {
    INFO(members.size(), " members");
    const Figures figures = figures_of(next(nullptr, members, kUsual), members);
    CHECK(figures.sets == members.size());
    CHECK(figures.runs == members.size());
    CHECK(figures.fullest < 1.03);
    CHECK(figures.most_led < 1.03);
  }
}

TEST_CASE("grouped: three members own everything, and each leads a third") {
  const RingSnapshot one = next(nullptr, numbered(1), kUsual);
  const Figures figures = figures_of(next(&one, numbered(3), kUsual), numbered(3));
  CHECK(figures.sets == 1);
  CHECK(figures.runs == 3);
  CHECK(figures.most_led < 1.01);
}

TEST_CASE("grouped: a replacement moves nothing else, also under a new name") {
  Members members = machines(5, 4);
  members[3].weight = 2;
  const RingSnapshot first = next(nullptr, machines(4, 4), kUsual);
  const RingSnapshot ring = next(&first, members, kUsual);
  for (size_t m = 0; m < members.size(); ++m) {
    Members replaced = members;
    replaced[m].name = "heir";
    const RingSnapshot after = next(&ring, replaced, kUsual);
    size_t differing = 0;
    for (uint32_t p = 0; p < ring.partitions(); ++p) {
      auto expected = names(ring, p);
      std::ranges::replace(expected, members[m].name, std::string("heir"));
      differing += names(after, p) != expected;
    }
    CHECK(differing == 0);
  }
}

TEST_CASE("grouped: the limits hold and the table is stable, from any table of any policy") {
  CHECK(rc::check([] {
    const auto partitions = uint32_t{1} << *rc::gen::inRange(0, 10);
    const int weight_max = *rc::gen::element(1, 3, 1'000'000);
    const std::string first_policy = *rc::gen::element("grouped", "balanced", "rendezvous");
    std::optional<RingSnapshot> ring;
    for (const std::string& policy : std::vector<std::string>{first_policy, "grouped", "grouped"}) {
      const Members members = *any_members(24, 6, weight_max);
      const uint32_t replication = *rc::gen::element(1u, 2u, 3u, 3u, 4u, 5u, 16u);
      ring = next(ring ? &*ring : nullptr, members, {policy, partitions, replication, 1});
      if (policy == "grouped") RC_ASSERT(fault_of(*ring, members) == "");
    }
  }));
}

// The stories include those that the search cannot finish by itself.
TEST_CASE("grouped: the limits hold and the table is stable in every golden story") {
  for (const GoldenStory& story : golden_stories()) {
    INFO(std::string(story.name));
    std::optional<RingSnapshot> ring;
    for (const Members& members : story.epochs) {
      ring = next(ring ? &*ring : nullptr, members, golden_parameters("grouped", story));
      CHECK(fault_of(*ring, members) == "");
    }
  }
}

TEST_CASE("grouped: the last resort has fair shares and no more sets than members") {
  CHECK(rc::check([] {
    const Members members = by_name(*any_members(24, 6, 9));
    const auto partitions = uint32_t{1} << *rc::gen::inRange(0, 10);
    const auto replication = static_cast<uint32_t>(*rc::gen::inRange(1, 17));
    const RackRule racks(members, replication);
    const OwnerTable table = wrap_around({nullptr, members, racks, partitions, replication, 105});
    std::vector<std::string> sorted_names;
    for (const RingMember& member : members) sorted_names.push_back(member.name);
    const RingSnapshot ring(partitions, replication, sorted_names, table.owners, table.owner_counts,
                            std::vector<uint64_t>(partitions, 1));
    RC_ASSERT(broken_row(ring, members) == "");
    RC_ASSERT(is_within_one(ring, members));
    RC_ASSERT(figures_of(ring, members).sets <= members.size());
  }));
}

// The table that an abort leaves: every other partition has reached the owners of `target`.
RingSnapshot half_moved(const RingSnapshot& ring, const RingSnapshot& target) {
  std::vector<MemberIndex> owners;
  for (uint32_t p = 0; p < ring.partitions(); ++p) {
    for (const std::string& name : names(p % 2 == 0 ? ring : target, p)) {
      const auto found = std::ranges::find(target.members(), name);
      owners.push_back(static_cast<MemberIndex>(found - target.members().begin()));
    }
  }
  return {ring.partitions(),
          ring.replication(),
          target.members(),
          owners,
          std::vector<uint8_t>(ring.partitions(), 3),
          std::vector<uint64_t>(ring.partitions(), 1)};
}

TEST_CASE("grouped: from a mix of two plans, either way moves less than the whole change") {
  const Members were = machines(5, 4);
  const Members are = machines(6, 4);
  const RingSnapshot ring = next(nullptr, were, kUsual);
  const RingSnapshot target = next(&ring, are, kUsual);
  const RingSnapshot mix = half_moved(ring, target);
  for (const Members& members : {were, are}) {
    const RingSnapshot after = next(&mix, members, kUsual);
    CHECK(fault_of(after, members) == "");
    CHECK(moved(mix, after) < moved(ring, target));
  }
}

TEST_CASE("grouped: a table of balanced becomes one of few sets") {
  const Members members = numbered(30);
  const RingSnapshot balanced = next(nullptr, members, {"balanced", 4096, 3, 1});
  const RingSnapshot ring = next(&balanced, members, kUsual);
  CHECK(fault_of(ring, members) == "");
  CHECK(figures_of(ring, members).lists <= 35);
}

TEST_CASE("grouped: the most members and the most partitions") {
  Members members = machines(512, 8);
  const ClaimParameters parameters{"grouped", 16'384, 3, 1};
  const RingSnapshot ring = next(nullptr, members, parameters);
  CHECK(fault_of(ring, members) == "");
  members.resize(members.size() - 8);
  CHECK(fault_of(next(&ring, members, parameters), members) == "");
}

}  // namespace
}  // namespace torc::placement::grouped_test

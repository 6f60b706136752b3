#include "placement/balanced.h"

#include <optional>

#include "tests/placement/table_fixture.h"

namespace torc::placement::balanced_test {
namespace {

ClaimParameters balanced(uint32_t partitions, uint64_t epoch = 1, uint32_t replication = 3) {
  return {"balanced", partitions, replication, epoch};
}

std::vector<uint32_t> head_counts(const RingSnapshot& ring) {
  std::vector<uint32_t> heads(ring.members().size(), 0);
  for (uint32_t p = 0; p < ring.partitions(); ++p) ++heads[ring.owners(p)[0]];
  return heads;
}

bool heads_are_even(const RingSnapshot& ring) {
  const auto owned = ring.owned_counts();
  const auto heads = head_counts(ring);
  const auto width = static_cast<uint32_t>(ring.owners(0).size());
  for (size_t m = 0; m < owned.size(); ++m) {
    if (heads[m] < owned[m] / width || heads[m] > (owned[m] + width - 1) / width) return false;
  }
  return true;
}

// Whether some other table within the limits moves less than `after` does. If one did, exchanging
// owners round some circle of the flow network would earn something; Bellman and Ford find it.
bool could_move_less(const RingSnapshot& before, const RingSnapshot& after,
                     const Members& members) {
  struct Arc {
    size_t from, to;
    int cost;
  };
  const Members sorted = by_name(members);
  const RackRule racks(sorted, after.replication());
  const auto shares = fair_shares(sorted, racks, after.partitions());
  const size_t count = sorted.size();
  const size_t per_partition = 1 + racks.count;
  const size_t sink = count + after.partitions() * per_partition;
  std::vector<Arc> arcs;
  const auto owned = after.owned_counts();
  for (size_t m = 0; m < count; ++m) {
    if (owned[m] < shares[m].ceil()) arcs.push_back({m, sink, 0});
    if (owned[m] > shares[m].floor()) arcs.push_back({sink, m, 0});
  }
  for (uint32_t p = 0; p < after.partitions(); ++p) {
    const size_t partition = count + p * per_partition;
    const auto was = names(before, p);
    const auto is = names(after, p);
    std::vector<uint32_t> in_rack(racks.count, 0);
    for (size_t m = 0; m < count; ++m) {
      if (sorted[m].weight == 0) continue;
      const size_t rack = partition + 1 + racks.of[m];
      const int cost = std::find(was.begin(), was.end(), sorted[m].name) == was.end();
      if (std::find(is.begin(), is.end(), sorted[m].name) == is.end()) {
        arcs.push_back({rack, m, cost});
      } else {
        arcs.push_back({m, rack, -cost});
        ++in_rack[racks.of[m]];
      }
    }
    for (uint32_t r = 0; r < racks.count; ++r) {
      if (in_rack[r] < racks.per_rack_max) arcs.push_back({partition, partition + 1 + r, 0});
      if (in_rack[r] > 0) arcs.push_back({partition + 1 + r, partition, 0});
    }
  }
  std::vector<int> distance(sink + 1, 0);
  for (size_t round = 0; round <= sink + 1; ++round) {
    bool changed = false;
    for (const Arc& arc : arcs) {
      if (distance[arc.from] + arc.cost >= distance[arc.to]) continue;
      distance[arc.to] = distance[arc.from] + arc.cost;
      changed = true;
    }
    if (!changed) return false;
  }
  return true;
}

// One random change: members come, go, are reweighted or change their rack.
void change(Members& members, Dice& dice, uint32_t racks, uint32_t weight_max, uint32_t& next_id) {
  const auto any = [&]() -> RingMember& {
    return members[dice.below(static_cast<uint32_t>(members.size()))];
  };
  const uint32_t kind = dice.below(10);
  if (kind < 4 && members.size() < 40) {
    for (uint32_t n = 0; n < (kind == 0 ? 4 : 1); ++n) {
      members.push_back({"n" + std::to_string(next_id++), 1 + dice.below(weight_max),
                         "r" + std::to_string(dice.below(racks))});
    }
  } else if (kind < 7 && members.size() > 1) {
    members.erase(members.begin() + dice.below(static_cast<uint32_t>(members.size())));
  } else if (kind < 9) {
    any().weight = 1 + dice.below(weight_max);
  } else {
    any().rack = "r" + std::to_string(dice.below(racks));
  }
  // At least one member needs weight.
  const auto has_weight = [](const RingMember& member) { return member.weight > 0; };
  if (std::none_of(members.begin(), members.end(), has_weight)) any().weight = 1;
}

TEST_CASE(
    "balanced: always < 1 partition off, 0 rack violations, even heads after 10,000 changes") {
  uint64_t made = 0, least = 0;
  for (const uint32_t racks : {1u, 5u}) {
    Dice dice(racks);
    uint32_t next_id = 1;
    Members members{{"n0", 1, "r0"}};
    RingSnapshot ring = next(nullptr, members, balanced(64));
    bool fine = true;
    for (uint64_t step = 0; step < 5000 && fine; ++step) {
      change(members, dice, racks, 4, next_id);
      const RingSnapshot after = next(&ring, members, balanced(64, step + 2));
      const std::string broken = broken_row(after, members);
      CHECK_MESSAGE(broken.empty(), broken);
      fine = broken.empty() && is_within_one(after, members) && heads_are_even(after);
      if (racks == 1) {
        made += moved(ring, after);
        least += fewest_moves(ring, members, 3);
      }
      ring = after;
    }
    CHECK(fine);
  }
  // The bound ignores who owns what; now and then distinctness makes it unreachable.
  CHECK(made >= least);
  CHECK(static_cast<double>(made) <= 1.001 * static_cast<double>(least));
}

TEST_CASE("balanced: moved = the minimum: no table within one partition would move less") {
  CHECK(rc::check([] {
    Members members = *any_members(8, 4, 3);
    const auto partitions = uint32_t{1} << *rc::gen::inRange(0, 5);
    const auto replication = static_cast<uint32_t>(*rc::gen::inRange(1, 5));
    RingSnapshot ring = next(nullptr, members, balanced(partitions, 1, replication));
    Dice dice(*rc::gen::arbitrary<uint64_t>());
    uint32_t next_id = 1;
    for (int step = 0; step < 6; ++step) {
      change(members, dice, 4, 3, next_id);
      const auto now = static_cast<uint32_t>(*rc::gen::inRange(1, 5));
      const RingSnapshot after = next(&ring, members, balanced(partitions, 2, now));
      RC_ASSERT(broken_row(after, members).empty());
      RC_ASSERT(is_within_one(after, members));
      RC_ASSERT(!could_move_less(ring, after, members));
      ring = after;
    }
  }));
}

TEST_CASE("balanced: fewer copies on many members move the minimum, with racks and without") {
  for (const uint32_t racks : {1u, 4u, 7u}) {
    Dice dice(racks);
    Members members = numbered(50);
    for (RingMember& member : members) {
      member.weight = 1 + dice.below(3);
      member.rack = "r" + std::to_string(dice.below(racks));
    }
    RingSnapshot ring = next(nullptr, members, balanced(256, 1, 5));
    for (const uint32_t replication : {3u, 2u, 1u}) {
      const RingSnapshot after = next(&ring, members, balanced(256, 2, replication));
      CHECK(broken_row(after, members) == "");
      CHECK(is_within_one(after, members));
      CHECK_FALSE(could_move_less(ring, after, members));
      ring = after;
    }
  }
}

TEST_CASE("balanced: +1 at 100 members moves exactly the minimum") {
  const Members before = numbered(100);
  const Members after = numbered(101);
  const RingSnapshot ring = next(nullptr, before, balanced(4096));
  const RingSnapshot grown = next(&ring, after, balanced(4096, 2));
  CHECK(moved(ring, grown) == fewest_moves(ring, after, 3));
  CHECK(moved(ring, grown) == 4096 * 3 / 101);
  // All of it goes to the new member.
  for (uint32_t p = 0; p < 4096; ++p) {
    const auto had = names(ring, p);
    for (const auto& name : names(grown, p)) {
      if (name != "m101") CHECK(std::find(had.begin(), had.end(), name) != had.end());
    }
  }
}

TEST_CASE("balanced: 3 -> 30 members one by one moves the minimum each time") {
  RingSnapshot ring = next(nullptr, numbered(3), balanced(4096));
  uint64_t made = 0, least = 0;
  for (size_t count = 4; count <= 30; ++count) {
    const Members members = numbered(count);
    const RingSnapshot after = next(&ring, members, balanced(4096, count));
    made += moved(ring, after);
    least += fewest_moves(ring, members, 3);
    CHECK(is_within_one(after, members));
    ring = after;
  }
  CHECK(made == least);
}

TEST_CASE("balanced: a cluster that grows from one member to 30 at once is even at once") {
  const RingSnapshot ring = next(nullptr, numbered(1), balanced(4096));
  CHECK(ring.shortfall() == 4096 * 2);
  const RingSnapshot grown = next(&ring, numbered(30), balanced(4096, 2));
  CHECK(grown.shortfall() == 0);
  CHECK(is_within_one(grown, numbered(30)));
  CHECK(heads_are_even(grown));
  CHECK(moved(ring, grown) == fewest_moves(ring, numbered(30), 3));
}

TEST_CASE("balanced: heads evened to max/mean 1.003 without moving data") {
  const RingSnapshot ring = next(nullptr, numbered(30), balanced(4096));
  const auto heads = head_counts(ring);
  const double mean = 4096.0 / 30;
  CHECK(*std::max_element(heads.begin(), heads.end()) / mean < 1.0035);
  CHECK(heads_are_even(ring));

  // A table with the same owners in another order: only the order changes.
  std::vector<MemberIndex> owners;
  for (uint32_t p = 0; p < 4096; ++p) {
    std::vector<MemberIndex> row(ring.owners(p).begin(), ring.owners(p).end());
    std::sort(row.begin(), row.end());
    owners.insert(owners.end(), row.begin(), row.end());
  }
  const RingSnapshot lopsided(4096, 3, ring.members(), owners, std::vector<uint8_t>(4096, 3),
                              std::vector<uint64_t>(4096, 1));
  REQUIRE_FALSE(heads_are_even(lopsided));
  const RingSnapshot evened = next(&lopsided, numbered(30), balanced(4096, 2));
  CHECK(heads_are_even(evened));
  CHECK(moved(lopsided, evened) == 0);
}

TEST_CASE("balanced: a machine replaced under the same name moves nothing") {
  const Members members = numbered(20);
  const RingSnapshot ring = next(nullptr, members, balanced(1024));
  const RingSnapshot again = next(&ring, members, balanced(1024, 2));
  CHECK(again.placement_digest() == ring.placement_digest());
  for (uint32_t p = 0; p < 1024; ++p) CHECK(again.changed_at(p) == 1);
}

TEST_CASE("balanced: a removed member's partitions spread over many survivors") {
  Members members = numbered(20);
  const RingSnapshot ring = next(nullptr, members, balanced(1024));
  members.erase(members.begin() + 7);
  const RingSnapshot after = next(&ring, members, balanced(1024, 2));
  CHECK(moved(ring, after) == fewest_moves(ring, members, 3));
  std::map<std::string, int> gained;
  for (uint32_t p = 0; p < 1024; ++p) {
    const auto had = names(ring, p);
    for (const auto& name : names(after, p)) {
      if (std::find(had.begin(), had.end(), name) == had.end()) ++gained[name];
    }
  }
  CHECK(gained.size() == 19);
}

TEST_CASE("balanced: a newcomer shares its partitions with everybody, not with a few") {
  const RingSnapshot ring = next(nullptr, numbered(3), balanced(4096));
  const RingSnapshot grown = next(&ring, numbered(30), balanced(4096, 2));
  const auto newcomer = static_cast<MemberIndex>(
      std::find(grown.members().begin(), grown.members().end(), "m17") - grown.members().begin());
  std::set<MemberIndex> partners;
  for (uint32_t p = 0; p < 4096; ++p) {
    const auto row = grown.owners(p);
    if (std::find(row.begin(), row.end(), newcomer) == row.end()) continue;
    partners.insert(row.begin(), row.end());
  }
  CHECK(partners.size() >= 27);
}

TEST_CASE("balanced: the order in which members are named does not matter") {
  CHECK(rc::check([] {
    const auto members = *any_members(10, 4, 3);
    auto shuffled = members;
    for (size_t i = shuffled.size(); i > 1; --i) {
      std::swap(shuffled[i - 1], shuffled[*rc::gen::inRange<size_t>(0, i)]);
    }
    auto fewer = members;
    if (fewer.size() > 1) fewer.pop_back();
    const RingSnapshot ring = next(nullptr, fewer, balanced(64));
    RC_ASSERT(next(&ring, members, balanced(64, 2)).encode() ==
              next(&ring, shuffled, balanced(64, 2)).encode());
  }));
}

TEST_CASE("balanced: weight 0 gives everything up and stays a member; draining moves the minimum") {
  Members members = numbered(10);
  const RingSnapshot ring = next(nullptr, members, balanced(256));
  members[3].weight = 0;
  const RingSnapshot drained = next(&ring, members, balanced(256, 2));
  CHECK(drained.members().size() == 10);
  CHECK(drained.owned_counts()[4] == 0);  // m4, behind m1, m10, m2 and m3
  CHECK(moved(ring, drained) == ring.owned_counts()[4]);
}

TEST_CASE("balanced: a table of another policy or replication is a beginning as good as any") {
  const Members members = numbered(12);
  const RingSnapshot ring = next(nullptr, members, {"token-ring", 512, 3, 1});
  const RingSnapshot even = next(&ring, members, balanced(512, 2));
  CHECK(is_within_one(even, members));
  CHECK(moved(ring, even) == fewest_moves(ring, members, 3));
  const RingSnapshot fewer = next(&even, members, balanced(512, 3, 2));
  CHECK(is_within_one(fewer, members));
  CHECK(moved(even, fewer) == 0);
  const RingSnapshot more = next(&fewer, members, balanced(512, 4, 5));
  CHECK(is_within_one(more, members));
  CHECK(moved(fewer, more) == 512 * 3);
}

TEST_CASE("balanced: explicit shortfall where the racks do not allow every copy") {
  // Two racks and four copies: two per rack, and the second rack has one member.
  const Members members{{"a", 1, "big"}, {"b", 1, "big"}, {"c", 1, "big"}, {"d", 1, "small"}};
  const RingSnapshot ring = next(nullptr, members, balanced(32, 1, 4));
  CHECK(broken_row(ring, members).empty());
  CHECK(ring.shortfall() == 32);
  CHECK(is_within_one(ring, members));
  CHECK(ring.owned_counts()[3] == 32);
}

TEST_CASE("balanced: one member owns everything, none is an error") {
  const RingSnapshot ring = next(nullptr, {{"only"}}, balanced(8));
  CHECK(ring.owned_counts()[0] == 8);
  CHECK(ring.shortfall() == 16);
  const auto none = next_table(&ring, Members{}, balanced(8, 2));
  REQUIRE_FALSE(none.has_value());
  CHECK(none.error() == "no members");
}

}  // namespace
}  // namespace torc::placement::balanced_test

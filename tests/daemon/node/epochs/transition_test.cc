// How next_epoch moves data: the epochs that open, advance, end and abort a transition.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "daemon/node/epochs/next_epoch.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node::transition_test {
namespace {

using View = std::shared_ptr<const ClusterView>;
using Owners = std::vector<NodeId>;

Owners sorted(std::span<const NodeId> owners) {
  Owners result(owners.begin(), owners.end());
  std::ranges::sort(result);
  return result;
}
bool has(std::span<const NodeId> owners, NodeId id) {
  return std::ranges::find(owners, id) != owners.end();
}

View change(const View& view, ChangeSteps steps) {
  EpochChange change;
  change.steps = std::move(steps);
  return view_of(next_epoch(*view, change));
}
View replace(const View& view, const pb::TopologyMember& heir) {
  EpochChange change;
  change.replaces = {heir};
  return view_of(next_epoch(*view, change));
}
View settle(const View& view, const PartitionSet& copied) {
  EpochChange change;
  change.transition = view->transition_id();
  change.copied = copied;
  return view_of(next_epoch(*view, change));
}
View abort(const View& view) {
  EpochChange change;
  change.transition = view->transition_id();
  change.abort = true;
  return view_of(next_epoch(*view, change));
}

// So many of those that move.
PartitionSet some_of(const ClusterView& view, size_t count) {
  PartitionSet some(view.partitions());
  for (uint32_t partition = 0; partition < view.partitions() && count > 0; ++partition) {
    if (view.is_settled(partition)) continue;
    some.insert(partition);
    --count;
  }
  return some;
}

// "n1:active n4:joining", ordered by id.
std::string roles(const ClusterView& view) {
  std::string text;
  for (const pb::TopologyMember& member : view.topology().body().members()) {
    const char* const role = member.role() == pb::JOINING   ? ":joining"
                             : member.role() == pb::LEAVING ? ":leaving"
                                                            : ":active";
    text += (text.empty() ? "" : " ") + member.name() + role;
  }
  return text;
}

// Every partition belongs to the same members in both, at rest.
void check_same_owners(const ClusterView& a, const ClusterView& b) {
  for (uint32_t partition = 0; partition < a.partitions(); ++partition) {
    CHECK(sorted(a.owners(partition)) == sorted(b.owners(partition)));
  }
}

TEST_CASE("transition: a newcomer's partitions have old and new owners, the others stay at rest") {
  const View before = joined(*founded(), {2, 3});
  const View moving = joining(*before, {4});
  CHECK(moving->transition_id() == moving->epoch());
  CHECK(roles(*moving) == "n1:active n2:active n3:active n4:joining");
  uint32_t count = 0;
  for (uint32_t partition = 0; partition < 64; ++partition) {
    CHECK(sorted(moving->owners(partition)) == sorted(before->owners(partition)));
    const auto next = moving->next_owners(partition);
    if (moving->is_settled(partition)) {
      CHECK(next.empty());
      CHECK(moving->changed_at(partition) == before->changed_at(partition));
      continue;
    }
    ++count;
    CHECK(next.size() == 3);
    CHECK(has(next, id_of(4)));
    CHECK(moving->changed_at(partition) == moving->epoch());
  }
  CHECK(count == moving->unsettled_count());
  CHECK(count > 0);
  CHECK(count < 64);
}

TEST_CASE("transition: partitions are settled in batches, and the last one ends it") {
  const View moving = joining(*joined(*founded(), {2, 3}), {4});
  const PartitionSet first = some_of(*moving, 10);
  const View half = settle(moving, first);
  CHECK(half->epoch() == moving->epoch() + 1);
  CHECK(half->transition_id() == moving->transition_id());
  CHECK(half->unsettled_count() == moving->unsettled_count() - 10);
  CHECK(roles(*half) == roles(*moving));
  for (uint32_t partition = 0; partition < 64; ++partition) {
    const bool moved = first.contains(partition);
    CHECK(half->changed_at(partition) == (moved ? half->epoch() : moving->changed_at(partition)));
    CHECK(sorted(half->owners(partition)) ==
          sorted(moved ? moving->next_owners(partition) : moving->owners(partition)));
  }

  const View after = settled(half);
  CHECK(after->transition_id() == 0);
  CHECK(after->topology().body().transition().empty());
  CHECK(roles(*after) == "n1:active n2:active n3:active n4:active");
  for (uint32_t partition = 0; partition < 64; ++partition) {
    CHECK(after->next_owners(partition).empty());
    CHECK(after->changed_at(partition) ==
          (half->is_settled(partition) ? half->changed_at(partition) : after->epoch()));
  }
  CHECK(plan_digest(*after) == plan_digest(*settled(moving)));  // whatever the batches
}

TEST_CASE("transition: what is settled already, or belongs to another transition, makes no epoch") {
  const View moving = joining(*joined(*founded(), {2, 3}), {4});
  EpochChange change;
  change.transition = moving->transition_id();
  change.copied = moving->settled();
  CHECK(next_epoch(*moving, change).error() == "nothing new is to be settled");
  change.copied = all_partitions(*moving);
  CHECK(next_epoch(*settled(moving), change).error() ==
        "the transition of epoch " + std::to_string(change.transition) + " has ended");
}

TEST_CASE("transition: a leaver owns its partitions until others have them") {
  const View before = joined(*founded(), {2, 3, 4});
  const View moving = change(before, {.leaves = {"n2"}});
  CHECK(roles(*moving) == "n1:active n2:leaving n3:active n4:active");
  for (uint32_t partition = 0; partition < 64; ++partition) {
    CHECK(moving->is_settled(partition) != has(before->owners(partition), id_of(2)));
    CHECK(!has(moving->next_owners(partition), id_of(2)));
  }
  const View after = settled(moving);
  CHECK(roles(*after) == "n1:active n3:active n4:active");
  CHECK(after->topology().find_removed(id_of(2)) != nullptr);
}

TEST_CASE("transition: an heir has the name and the place, and none of the data") {
  const View before = joined(*founded(), {2, 3});
  pb::TopologyMember heir = member(3);
  heir.set_id(id_of(9).value);
  const View moving = replace(before, heir);
  CHECK(roles(*moving) == "n1:active n2:active n3:leaving n3:joining");
  CHECK(moving->unsettled_count() == 64);
  for (uint32_t partition = 0; partition < 64; ++partition) {
    CHECK(sorted(moving->owners(partition)) == Owners{id_of(1), id_of(2), id_of(3)});
    CHECK(sorted(moving->next_owners(partition)) == Owners{id_of(1), id_of(2), id_of(9)});
  }
  CHECK(moving->ring().placement_digest() == before->ring().placement_digest());
  CHECK(roles(*settled(moving)) == "n1:active n2:active n3:active");
}

TEST_CASE("transition: the number of copies grows and shrinks by it") {
  const View one = joined(*founded(77, 1), {2, 3});
  const View growing = change(one, {.replication = 3});
  CHECK(growing->unsettled_count() == 64);
  CHECK(growing->owners(17).size() == 1);
  CHECK(growing->next_owners(17).size() == 3);
  const View three = settled(growing);
  CHECK(three->owners(17).size() == 3);
  const View shrinking = change(three, {.replication = 1});
  CHECK(shrinking->owners(17).size() == 3);
  CHECK(shrinking->next_owners(17).size() == 1);
  check_same_owners(*settled(shrinking), *one);
}

TEST_CASE(
    "transition: while it runs its throttle changes, members join, and dead ones are replaced") {
  const View moving = joining(*joined(*founded(), {2, 3}), {4});
  const auto refusal = [&](const EpochChange& change) {
    const auto topology = next_epoch(*moving, change);
    return topology ? "" : topology.error();
  };
  EpochChange wanted;
  wanted.steps.racks = {{"n1", "r1"}};
  CHECK(refusal(wanted) == kBusyWords);
  wanted = {};
  wanted.joins = {member(5)};
  CHECK(refusal(wanted) == "");

  const View throttled = later(*moving);
  CHECK(throttled->transition_id() == moving->transition_id());
  CHECK(throttled->settled() == moving->settled());
  CHECK(throttled->migration_rate() != moving->migration_rate());
  for (uint32_t partition = 0; partition < 64; ++partition) {
    CHECK(throttled->changed_at(partition) == moving->changed_at(partition));
  }
}

TEST_CASE("transition: one that is aborted at once has changed nothing") {
  const View before = joined(*founded(77, 2), {2, 3, 4});
  SUBCASE("a newcomer") {
    const View after = abort(joining(*before, {5}));
    CHECK(after->topology().find_removed(id_of(5)) != nullptr);
    CHECK(plan_digest(*after) == plan_digest(*before));
    check_same_owners(*after, *before);
  }
  SUBCASE("a leaver, other weights and racks") {
    const View after = abort(change(
        before, {.leaves = {"n2"}, .weights = {{"n3", 7}, {"n4", 0}}, .racks = {{"n3", "r3"}}}));
    const auto& members = after->topology().body().members();
    REQUIRE(members.size() == 4);
    for (const pb::TopologyMember& member : members) {
      CHECK(member.SerializeAsString() ==
            before->topology().find(NodeId{member.id()})->SerializeAsString());
    }
    check_same_owners(*after, *before);  // though their order may be another
  }
  SUBCASE("more copies, or fewer") {
    for (const uint32_t replication : {1u, 4u}) {
      const View after = abort(change(before, {.replication = replication}));
      CHECK(after->topology().body().parameters().replication() == 2);
      CHECK(after->shortfall() == 0);
      CHECK(after->ring().replication() == 2);
      check_same_owners(*after, *before);
      // The next change makes the table anew.
      const View next = settled(change(after, {.leaves = {"n2"}}));
      check_same_owners(*next, *settled(change(before, {.leaves = {"n2"}})));
    }
  }
}

TEST_CASE("transition: aborted half-way, what has moved stays there, and the rest where it was") {
  const View before = joined(*founded(77, 1), {2, 3});
  EpochChange wanted;
  wanted.steps = {.leaves = {"n2"}, .weights = {{"n3", 9}}};
  wanted.joins = {member(4), member(5)};
  const View moving = view_of(next_epoch(*before, wanted));
  PartitionSet to_n4(64);
  for (uint32_t partition = 0; partition < 64; ++partition) {
    if (has(moving->next_owners(partition), id_of(4))) to_n4.insert(partition);
  }
  REQUIRE(!to_n4.empty());
  const View half = settle(moving, to_n4);
  const View after = abort(half);
  CHECK(after->transition_id() == 0);
  CHECK(roles(*after) == "n1:active n2:active n3:active n4:active");  // n5 had got nothing
  CHECK(after->topology().find("n3")->weight() == 1);
  for (uint32_t partition = 0; partition < 64; ++partition) {
    CHECK(sorted(after->owners(partition)) == sorted(half->owners(partition)));
    CHECK(after->changed_at(partition) ==
          (half->is_settled(partition) ? half->changed_at(partition) : after->epoch()));
  }

  // The other way round, a leaver that has given everything away is gone.
  const View leaving = change(before, {.leaves = {"n2"}, .weights = {{"n3", 9}}});
  PartitionSet of_n2(64);
  for (uint32_t partition = 0; partition < 64; ++partition) {
    if (has(leaving->owners(partition), id_of(2))) of_n2.insert(partition);
  }
  REQUIRE(of_n2.size() < leaving->unsettled_count());
  CHECK(roles(*abort(settle(leaving, of_n2))) == "n1:active n3:active");
}

TEST_CASE("transition: aborted half-way, the member that gave up its name gets another") {
  const View before = joined(*founded(), {2, 3});
  for (const uint64_t id : {uint64_t{5}, 0xabcdef0123456789}) {  // before the others, or behind
    pb::TopologyMember heir = member(3);
    heir.set_id(id);
    const View moving = replace(before, heir);
    const View after = abort(settle(moving, some_of(*moving, 20)));
    const pb::TopologyMember* const named = after->topology().find("n3");
    REQUIRE(named != nullptr);
    CHECK(named->id() == id);
    CHECK(after->topology().find(id_of(3))->name() == "n3-00000000");
    uint32_t owned = 0;
    for (uint32_t partition = 0; partition < 64; ++partition) {
      owned += has(after->owners(partition), {id});
    }
    CHECK(owned == 20);
    // Under that name it can go.
    const View rest = settled(change(after, {.removes = {"n3-00000000"}}));
    CHECK(rest->topology().body().members_size() == 3);
    CHECK(has(rest->owners(63), {id}));
  }
}

TEST_CASE("transition: a member that dies in one is replaced by another, from where it stood") {
  const View before = joined(*founded(), {2, 3});
  const View first = joining(*before, {4});
  const View half = settle(first, some_of(*first, 10));
  pb::TopologyMember heir = member(3);
  heir.set_id(id_of(9).value);
  const View second = replace(half, heir);
  CHECK(second->transition_id() == second->epoch());
  CHECK(roles(*second) == "n1:active n2:active n3:leaving n4:active n3:joining");
  for (uint32_t partition = 0; partition < 64; ++partition) {
    CHECK(sorted(second->owners(partition)) == sorted(half->owners(partition)));
    CHECK(!has(second->next_owners(partition), id_of(3)));
    const Owners wanted = sorted(half->is_settled(partition) ? half->owners(partition)
                                                             : half->next_owners(partition));
    Owners next = sorted(second->is_settled(partition) ? second->owners(partition)
                                                       : second->next_owners(partition));
    std::ranges::replace(next, id_of(9), id_of(3));
    std::ranges::sort(next);
    CHECK(next == wanted);
  }
  CHECK(roles(*settled(second)) == "n1:active n2:active n4:active n3:active");

  // A newcomer that dies before it owns anything is simply another one.
  heir = member(4);
  heir.set_id(id_of(9).value);
  const View other = replace(first, heir);
  CHECK(roles(*other) == "n1:active n2:active n3:active n4:joining");
  CHECK(other->topology().find("n4")->id() == id_of(9).value);

  // An abort goes back to before the first of them.
  const View aborted = abort(other);
  CHECK(plan_digest(*aborted) == plan_digest(*before));
}

TEST_CASE("transition: of what only lost members held, those who are left begin anew at once") {
  const View before = joined(*founded(77, 1), {2, 3});
  const View after = change(before, {.removes = {"n2", "n3"}, .force = true});
  CHECK(after->transition_id() == 0);
  for (uint32_t partition = 0; partition < 64; ++partition) {
    CHECK(sorted(after->owners(partition)) == Owners{id_of(1)});
    const bool was_lost = !has(before->owners(partition), id_of(1));
    CHECK(after->changed_at(partition) ==
          (was_lost ? after->epoch() : before->changed_at(partition)));
  }
}

}  // namespace
}  // namespace torc::node::transition_test

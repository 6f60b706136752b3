#include "daemon/node/epochs/epoch_change.h"

#include <doctest/doctest.h>

#include "daemon/node/epochs/next_epoch.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node::epoch_change_test {
namespace {

using membership::Liveness;

EpochChange steps(ChangeSteps steps) {
  EpochChange change;
  change.steps = std::move(steps);
  return change;
}

std::string refusal(const ClusterView& view, const EpochChange& change) {
  const auto topology = next_epoch(view, change);
  return topology ? "" : topology.error();
}

// The change, when all that it moves has moved.
std::shared_ptr<const ClusterView> after_all(const ClusterView& view, const EpochChange& change) {
  return settled(view_of(next_epoch(view, change)));
}

std::vector<std::string> names(const ClusterView& view) {
  std::vector<std::string> result;
  for (const auto& member : view.topology().body().members()) result.push_back(member.name());
  return result;
}

uint32_t owned(const ClusterView& view, uint32_t i) {
  uint32_t count = 0;
  for (uint32_t partition = 0; partition < view.ring().partitions(); ++partition) {
    for (const NodeId owner : view.owners(partition)) count += owner == id_of(i);
  }
  return count;
}

TEST_CASE("epoch change: a leaver is gone from members and ring, and its id is remembered") {
  const auto before = joined(*founded(), {2, 3, 4});
  const auto after = after_all(*before, steps({.leaves = {"n3"}}));
  CHECK(names(*after) == std::vector<std::string>{"n1", "n2", "n4"});
  CHECK(owned(*after, 3) == 0);
  const pb::RemovedMember* removed = after->topology().find_removed(id_of(3));
  REQUIRE(removed != nullptr);
  CHECK(removed->name() == "n3");
  CHECK(removed->epoch() == after->epoch());
}

TEST_CASE("epoch change: the name of a removed member is free, its id is not") {
  const auto before = joined(*founded(), {2, 3});
  const auto after = after_all(*before, steps({.removes = {"n3"}, .replication = 2}));
  EpochChange again;
  again.joins = {member(3)};
  CHECK(refusal(*after, again).find("'n3' is no longer a member") == 0);
  again.joins[0].set_id(id_of(9).value);
  CHECK(refusal(*after, again).empty());
}

TEST_CASE("epoch change: an heir that names a rack is in that one, and the table follows") {
  const auto before =
      after_all(*joined(*founded(), {2, 3, 4}),
                steps({.racks = {{"n1", "a"}, {"n2", "b"}, {"n3", "c"}, {"n4", "c"}}}));
  pb::TopologyMember heir = member(4);
  heir.set_id(id_of(9).value);
  heir.set_rack("a");
  const auto after = after_all(*before, {.replaces = {heir}});
  CHECK(after->topology().find("n4")->rack() == "a");
  CHECK(owned(*after, 3) == after->partitions());
  CHECK(owned(*after, 1) + owned(*after, 9) == after->partitions());
}

TEST_CASE("epoch change: an heir takes over name, weight and rack, and with them the partitions") {
  auto before = joined(*founded(), {2, 3, 4});
  before = after_all(*before, steps({.weights = {{"n3", 3}}, .racks = {{"n3", "r9"}}}));
  pb::TopologyMember heir = member(3);
  heir.set_id(id_of(9).value);
  heir.set_weight(1);
  EpochChange change;
  change.replaces = {heir};
  const auto after = after_all(*before, change);

  const pb::TopologyMember* named = after->topology().find("n3");
  REQUIRE(named != nullptr);
  CHECK(named->id() == id_of(9).value);
  CHECK(named->weight() == 3);
  CHECK(named->rack() == "r9");
  CHECK(after->topology().find_removed(id_of(3)) != nullptr);
  CHECK(after->ring().placement_digest() == before->ring().placement_digest());
  CHECK(owned(*after, 9) == owned(*before, 3));
  // The table has the same names, but requests of the old epoch must be refused.
  for (uint32_t partition = 0; partition < after->ring().partitions(); ++partition) {
    const auto owners = after->owners(partition);
    const bool has_heir = std::ranges::find(owners, id_of(9)) != owners.end();
    CHECK(after->ring().changed_at(partition) ==
          (has_heir ? after->epoch() : before->ring().changed_at(partition)));
  }
}

TEST_CASE("epoch change: a member of weight 0 stays and owns nothing") {
  const auto before = joined(*founded(), {2, 3, 4});
  const auto after = after_all(*before, steps({.weights = {{"n2", 0}}}));
  CHECK(names(*after).size() == 4);
  CHECK(owned(*after, 2) == 0);
  const auto without = view_of(next_epoch(*after, steps({.leaves = {"n2"}})));
  CHECK(without->transition_id() == 0);
  CHECK(without->changed_at(0) == after->changed_at(0));
}

TEST_CASE("epoch change: several steps share one epoch") {
  const auto before = joined(*founded(), {2, 3, 4});
  const auto moving = view_of(next_epoch(*before, steps({.leaves = {"n4"},
                                                         .removes = {"n1"},
                                                         .weights = {{"n2", 5}},
                                                         .racks = {{"n2", "r1"}, {"n3", "r2"}},
                                                         .replication = 2})));
  CHECK(moving->epoch() == before->epoch() + 1);
  const auto after = settled(moving);
  CHECK(names(*after) == std::vector<std::string>{"n2", "n3"});
  CHECK(after->topology().body().parameters().replication() == 2);
  CHECK(after->topology().body().removed_size() == 2);
}

TEST_CASE("epoch change: what makes no sense is refused by the culprit's name") {
  const auto view = joined(*founded(), {2, 3});
  const auto refused = [&](ChangeSteps wrong) { return refusal(*view, steps(std::move(wrong))); };
  CHECK(refused({}) == "there is nothing to change");
  CHECK(refused({.leaves = {"n7"}}) == "no member is called 'n7'");
  CHECK(refused({.removes = {"n\n7"}}) == "no member is called 'n?7'");
  CHECK(refused({.leaves = {"n2"}, .removes = {"n2"}}) == "'n2' is named twice");
  CHECK(refused({.weights = {{"n2", 4}, {"n2", 5}}}) == "'n2' is named twice");
  CHECK(refused({.leaves = {"n2"}, .weights = {{"n2", 4}}}) ==
        "'n2' cannot be removed and changed at once");
  CHECK(refused({.leaves = {"n1", "n2", "n3"}}) == "'n3' is the last member");
  CHECK(refused({.weights = {{"n2", 1'000'001}}}) ==
        "the weight of 'n2' is to be 1000001; a weight is at most 1000000");
  CHECK(refused({.weights = {{"n2", 1}}}) == "'n2' has the weight 1 already");
  CHECK(refused({.weights = {{"n1", 0}, {"n2", 0}, {"n3", 0}}}) == "every member has weight 0");
  CHECK(refused({.racks = {{"n2", ""}}}) == "'n2' is in the rack '' already");
  CHECK(refused({.racks = {{"n2", std::string(256, 'r')}}}).find("the rack of 'n2': ") == 0);
  CHECK(refused({.racks = {{"n2", "r\t1"}}}).find("the rack of 'n2': ") == 0);
  CHECK(refused({.replication = 0}) == "a replication is 1 to 16, not 0");
  CHECK(refused({.replication = 17}) == "a replication is 1 to 16, not 17");
  CHECK(refused({.replication = 3}) == "the replication is 3 already");
  CHECK(refused({.leaves = {"n2"}}) ==
        "too few members would be left for 3 copies of the data; add a member first, or set the "
        "replication to 2 in the same plan");

  EpochChange join;
  join.joins = {member(2)};
  CHECK(refusal(*view, join) == "'n2' is a member already");
  join.joins[0].set_id(id_of(9).value);
  CHECK(refusal(*view, join) ==
        "another member is already called 'n2'; choose another --name, or "
        "--replace it if it is dead");
  EpochChange heir;
  heir.replaces = {member(9)};
  CHECK(refusal(*view, heir) == "no member is called 'n9'");
  pb::TopologyMember second = member(2);
  second.set_id(id_of(8).value);
  heir.replaces = {join.joins[0], second};
  CHECK(refusal(*view, heir) == "another daemon takes over the name 'n2' already");
}

TEST_CASE("epoch change: what gives no partition to another member needs one epoch only") {
  const auto view = after_all(*joined(*founded(), {2, 3, 4}), steps({.weights = {{"n4", 0}}}));
  const auto moves = [&](ChangeSteps wanted) {
    return view_of(next_epoch(*view, steps(std::move(wanted))))->transition_id() != 0;
  };
  // With as many members as replicas everybody owns everything, whatever the racks and weights.
  CHECK(!moves({.racks = {{"n2", "r1"}}}));
  CHECK(!moves({.weights = {{"n2", 5}}}));
  CHECK(!moves({.racks = {{"n4", "r1"}}}));
  CHECK(!moves({.leaves = {"n4"}}));
  CHECK(moves({.leaves = {"n3"}, .weights = {{"n4", 1}}}));
  CHECK(moves({.weights = {{"n4", 1}}}));
  CHECK(moves({.replication = 2}));  // those who stay merge what the others hold
}

TEST_CASE("epoch change: only the newest removed members are remembered") {
  auto view = founded(77, 1);
  for (uint32_t i = 0; i < membership::kRemovedMax + 2; ++i) {
    EpochChange turn;
    turn.joins = {member(2)};
    turn.joins[0].set_id(id_of(10).value + i);
    view = after_all(*view, turn);
    view = after_all(*view, steps({.leaves = {"n2"}}));
  }
  CHECK(view->topology().body().removed_size() == membership::kRemovedMax);
  CHECK(view->topology().find_removed(id_of(10)) == nullptr);
  CHECK(view->topology().find_removed(NodeId{id_of(10).value + membership::kRemovedMax + 1}) !=
        nullptr);
}

TEST_CASE("epoch change: the living are not removed nor replaced, and the dead do not leave") {
  const auto view = joined(*founded(), {2, 3, 4});
  const auto liveness = [](NodeId id) {
    return id == id_of(2)   ? Liveness::kDead
           : id == id_of(3) ? Liveness::kSuspect
                            : Liveness::kAlive;
  };
  const auto objection = [&](const EpochChange& change) {
    return liveness_objection(view->topology(), change, liveness);
  };
  CHECK(objection(steps({.leaves = {"n3"}})).empty());
  CHECK(objection(steps({.leaves = {"n1", "n3"}})) ==
        "of the 2 voters that would be left too many are dead: n2; remove or replace them first");
  CHECK(objection(steps({.leaves = {"n1", "n3"}, .removes = {"n2"}})).empty());
  CHECK(objection(steps({.leaves = {"n2"}})) ==
        "'n2' is dead, so it cannot leave; replace or remove it");
  CHECK(objection(steps({.removes = {"n2"}})).empty());
  CHECK(objection(steps({.removes = {"n2", "n4"}})) ==
        "'n4' is alive; only a dead member can be removed, a live one can leave");
  CHECK(objection(steps({.removes = {"n3"}})) ==
        "'n3' is suspect; only a dead member can be removed, and it is not yet known to be dead");
  EpochChange heir;
  heir.replaces = {member(4)};
  CHECK(objection(heir) ==
        "the member called 'n4' is alive; --replace takes over the name of a dead member");
  heir.replaces = {member(2)};
  CHECK(objection(heir).empty());
}

TEST_CASE("epoch change: force is for the loss of a majority, and all who are left must live") {
  const auto view = joined(*founded(), {2, 3, 4, 5});
  std::set<uint32_t> dead = {3, 4, 5};
  const auto objection = [&](const std::vector<std::string>& removes,
                             Liveness down = Liveness::kDead) {
    return liveness_objection(
        view->topology(), steps({.removes = removes, .force = true}), [&](NodeId id) {
          return std::ranges::any_of(dead, [id](uint32_t i) { return id == id_of(i); })
                     ? down
                     : Liveness::kAlive;
        });
  };
  CHECK(objection({"n3", "n4", "n5"}).empty());
  CHECK(objection({"n3", "n4"}, Liveness::kLeft).starts_with("'n5' is stopped, and"));
  CHECK(objection({"n3", "n4"}) ==
        "'n5' is dead, and all remaining members have to agree; name every lost member");
  CHECK(objection({"n2", "n3", "n4", "n5"}) ==
        "'n2' is alive; only a dead member can be removed, a live one can leave");
  dead = {4, 5};
  CHECK(objection({"n4", "n5"}).empty());
}

TEST_CASE("epoch change: force is also for data of which a majority of the owners is lost") {
  const auto five = joined(*founded(), {2, 3, 4, 5});
  CHECK(next_epoch(*five, steps({.removes = {"n5"}, .force = true}))
            .error()
            .starts_with("a majority of the members would remain, and of the owners"));
  const auto three = view_of(next_epoch(*five, steps({.removes = {"n4", "n5"}, .force = true})));
  CHECK(names(*three) == std::vector<std::string>{"n1", "n2", "n3"});
  for (uint32_t partition = 0; partition < 64; ++partition) {
    CHECK(!three->owners(partition).empty());
  }
}

TEST_CASE("epoch change: by force, and only in its own epoch, members are gone at once") {
  const ChangeSteps two_of_three{.removes = {"n2", "n3"}, .force = true};
  const auto three = joined(*founded(), {2, 3});
  const auto alone = view_of(next_epoch(*three, steps(two_of_three)));
  CHECK(alone->topology().body().forced());
  CHECK(alone->transition_id() == 0);
  for (uint32_t partition = 0; partition < 64; ++partition) {
    REQUIRE(alone->owners(partition).size() == 1);
    CHECK(alone->owners(partition).front() == id_of(1));
    CHECK(alone->ring().changed_at(partition) == alone->epoch());
  }
  const auto later = view_of(next_epoch(*alone, steps({.racks = {{"n1", "r"}}})));
  CHECK(!later->topology().body().forced());

  // Of five, those who are left share what they hold; what only the others held is lost.
  const auto five = joined(*founded(), {2, 3, 4, 5});
  const auto two =
      view_of(next_epoch(*five, steps({.removes = {"n3", "n4", "n5"}, .force = true})));
  CHECK(names(*two) == std::vector<std::string>{"n1", "n2"});
  for (uint32_t partition = 0; partition < 64; ++partition) {
    const auto held = [&](uint32_t i) {
      return std::ranges::find(five->owners(partition), id_of(i)) != five->owners(partition).end();
    };
    CHECK(two->is_settled(partition) == (held(1) == held(2)));
  }
}

TEST_CASE("epoch change: a plan's digest sees members, parameters and table, not the epoch") {
  const auto view = joined(*founded(), {2, 3, 4});
  const auto other = after_all(*view, steps({.racks = {{"n2", "r1"}}}));
  CHECK(plan_digest(*other) != plan_digest(*view));
  CHECK(plan_digest(*view_of(next_epoch(*view, steps({.weights = {{"n2", 5}}})))) !=
        plan_digest(*view));
  CHECK(plan_digest(*view_of(next_epoch(*view, steps({.replication = 2})))) != plan_digest(*view));
  const auto back = after_all(*other, steps({.racks = {{"n2", ""}}}));
  CHECK(back->epoch() != view->epoch());
  CHECK(plan_digest(*back) == plan_digest(*view));
}

}  // namespace
}  // namespace torc::node::epoch_change_test

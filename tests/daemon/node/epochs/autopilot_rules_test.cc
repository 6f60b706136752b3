#include "daemon/node/epochs/autopilot_rules.h"

#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <vector>

#include "daemon/node/epochs/autopilot_words.h"
#include "daemon/node/epochs/next_epoch.h"
#include "daemon/node/health/availability.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node::autopilot_rules_test {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;
using Kind = EpochChange::Steering::Kind;
using State = MemberFacts::State;

constexpr int64_t kNowMs = 1'000'000'000;

// A cluster with an out-after of 15 minutes, and what is known of its members.
struct World {
  explicit World(uint32_t members, uint32_t replication = 3) : view(founded(77, replication)) {
    for (uint32_t n = 2; n <= members; ++n) view = joined(*view, {n});
    change({.policy = EpochChange::Policy{.out_after_ms = 15 * 60'000}});
  }
  void change(const EpochChange& wanted) {
    view = ClusterView::build(next_epoch(*view, wanted).value()).value();
  }
  void finish_move() {
    change({.transition = view->transition_id(), .copied = all_partitions(*view)});
  }
  void racks(const std::vector<std::string>& racks) {
    EpochChange wanted;
    for (size_t i = 0; i < racks.size(); ++i)
      wanted.steps.racks.push_back({"n" + std::to_string(i + 1), racks[i]});
    change(wanted);
    if (view->transition_id() != 0) finish_move();
  }
  void steer(Kind kind, uint32_t n) {
    change({.steering = EpochChange::Steering{kind, {id_of(n)}, view->epoch()}});
  }
  void gone_out(uint32_t n) {
    steer(Kind::kOut, n);
    finish_move();
  }
  MemberFacts& of(uint32_t n) { return situation.members[id_of(n)]; }
  void down(uint32_t n, Duration lasted = minutes(15)) { of(n) = {State::kDown, lasted}; }
  // n2 tells of a large partition which all four members own but one.
  void enlarge(uint32_t but) {
    uint32_t partition = 0;
    while (std::ranges::contains(view->owners(partition), id_of(but))) ++partition;
    of(2).disk = {.bytes = 9000, .large = {{partition, 6000}}};
  }

  // "n4 goes out", with "in 60 s" or the guard.
  std::string next() {
    for (const pb::TopologyMember& member : view->topology().body().members())
      situation.members.try_emplace({member.id()}, MemberFacts{.lasted = minutes(60)});
    const std::optional<Step> step = next_step(*view, situation);
    if (!step) return "nothing";
    std::string words = step_words(*view, *step);
    if (step->due_in > Duration(0))
      words += " in " + std::to_string(step->due_in / seconds(1)) + " s";
    if (step->held_by != Guard::kNone) words += ": " + std::string(to_string(step->held_by));
    return words;
  }

  std::shared_ptr<const ClusterView> view;
  Situation situation{.now_ms = kNowMs};
};

struct Row {
  const char* what;
  uint32_t members;
  uint32_t replication;
  std::function<void(World&)> arrange;
  const char* next;
};

void check(const std::vector<Row>& rows) {
  for (const Row& row : rows) {
    World world(row.members, row.replication);
    row.arrange(world);
    CHECK_MESSAGE(world.next() == std::string(row.next), std::string(row.what));
  }
}

void hold(World& world, int64_t ms) {
  world.change({.policy = EpochChange::Policy{.hold_until_ms = kNowMs + ms}});
}

void never(World& world) {
  world.change({.policy = EpochChange::Policy{.out_after_ms = 0}});
}

TEST_CASE("autopilot: when a member goes out") {
  // clang-format off
  check({
      {"all run", 4, 3, [](World&) {}, "nothing"},
      {"it is only suspected", 4, 3, [](World& w) { w.of(4) = {State::kSilent, minutes(20)}; }, "nothing"},
      {"not down for long", 4, 3, [](World& w) { w.down(4, minutes(14)); }, "n4 goes out in 60 s"},
      {"down for long", 4, 3, [](World& w) { w.down(4); }, "n4 goes out"},
      {"it is out", 4, 3, [](World& w) { w.down(4); w.gone_out(4); }, "nothing"},
      {"by the policy never", 4, 3, [](World& w) { w.down(4); never(w); }, "n4 goes out: never"},
      {"a hold", 4, 3, [](World& w) { w.down(4); hold(w, 1); }, "n4 goes out: hold"},
      {"a hold that has ended", 4, 3, [](World& w) { w.down(4); hold(w, 0); }, "n4 goes out"},
      {"a hold that ends before", 4, 3, [](World& w) { w.down(4, minutes(14)); hold(w, 1000); }, "n4 goes out in 60 s"},
      {"a hold, and no time", 4, 3, [](World& w) { w.down(4); hold(w, 0); w.situation.now_ms.reset(); }, "n4 goes out: hold"},
      {"no spare member", 3, 3, [](World& w) { w.down(3); }, "n3 goes out: too_few_members"},
      {"a spare one is joining", 3, 3, [](World& w) { w.down(3); w.change({.joins = {member(4)}}); }, "n3 goes out"},
      {"half of the voters", 4, 3, [](World& w) { w.down(3, minutes(1)); w.down(4); }, "n4 goes out: too_few_voters"},
      {"two of five", 5, 5, [](World& w) { w.down(4, minutes(1)); w.down(5); }, "n5 goes out: outage"},
      {"two owners of a partition", 7, 3, [](World& w) { w.down(6, minutes(1)); w.down(7); }, "n7 goes out: too_few_owners"},
      {"an owner in doubt", 4, 3, [](World& w) { w.down(4); w.of(1).unreadable = all_partitions(*w.view); }, "n4 goes out: too_few_owners"},
      {"two copies", 4, 2, [](World& w) { w.down(4); }, "n4 goes out: too_few_owners"},
      {"the last of its rack", 4, 3, [](World& w) { w.racks({"a", "a", "b", "c"}); w.down(4); }, "n4 goes out: too_few_racks"},
      {"one of two in its rack", 4, 3, [](World& w) { w.racks({"a", "b", "c", "c"}); w.down(4); }, "n4 goes out"},
      {"the voter of its rack", 4, 3, [](World& w) { w.racks({"a", "b", "c", "c"}); w.down(3, seconds(10)); hold(w, 1); }, "n4 gets a vote, n3 stands by"},
      {"two of three in its rack", 9, 3, [](World& w) { w.racks({"a", "a", "a", "b", "b", "b", "c", "c", "c"}); w.down(8, minutes(1)); w.down(9); }, "n9 goes out: rack_down"},
      {"a disk too small", 4, 3, [](World& w) { w.down(4); w.of(1).disk = {3000, 900}; }, "n4 goes out: no_room"},
      {"a disk large enough", 4, 3, [](World& w) { w.down(4); w.of(1).disk = {3000, 1100}; }, "n4 goes out"},
      {"a large partition moves", 4, 3, [](World& w) { w.down(4); w.of(1).disk = {3000, 4000}; w.enlarge(1); }, "n4 goes out: no_room"},
      {"a large partition stays", 4, 3, [](World& w) { w.down(4); w.of(1).disk = {9000, 1500}; w.enlarge(4); }, "n4 goes out"},
      {"the longest down first", 7, 5, [](World& w) { w.down(6, minutes(20)); w.down(7); }, "n6 goes out"},
      {"the move waits for the next", 7, 5, [](World& w) { w.down(6); w.down(7); w.steer(Kind::kOut, 6); }, "n7 goes out"},
      {"the move does not", 7, 5, [](World& w) { w.change({.steps = {.weights = {{"n7", 0}}}}); w.finish_move();
                                                 w.down(6); w.down(7); w.steer(Kind::kOut, 6); }, "n7 goes out: one_at_a_time"},
      {"during a leave", 5, 3, [](World& w) { w.change({.steps = {.leaves = {"n5"}}}); w.down(4); }, "n4 goes out"},
      {"it leaves anyway", 5, 3, [](World& w) { w.change({.steps = {.leaves = {"n5"}}}); w.down(5); }, "nothing"},
  });
  // clang-format on
}

TEST_CASE("autopilot: when a member comes back, and when newcomers are dropped") {
  const auto join = [](World& w, const std::vector<uint32_t>& newcomers, Duration down_for) {
    EpochChange change;
    for (const uint32_t n : newcomers) change.joins.push_back(member(n));
    w.change(change);
    for (const uint32_t n : newcomers) w.down(n, down_for);
  };
  // clang-format off
  check({
      {"it has just started", 4, 3, [](World& w) { w.gone_out(4); w.of(4).lasted = seconds(4); }, "n4 takes its share back in 6 s"},
      {"it runs", 4, 3, [](World& w) { w.gone_out(4); }, "n4 takes its share back"},
      {"while its data moves", 4, 3, [](World& w) { w.steer(Kind::kOut, 4); }, "n4 takes its share back"},
      {"under every policy", 4, 3, [](World& w) { w.gone_out(4); never(w); }, "n4 takes its share back"},
      {"but for a hold", 4, 3, [](World& w) { w.gone_out(4); hold(w, 1); }, "n4 takes its share back: hold"},
      {"it flaps", 4, 3, [](World& w) { w.gone_out(4); w.of(4) = {.lasted = minutes(1), .is_fit = false}; }, "n4 takes its share back: unfit"},
      {"it makes a place for one that is down", 4, 3, [](World& w) { w.gone_out(4); w.down(3); }, "n4 takes its share back"},
      {"it dies again", 4, 3, [](World& w) { w.gone_out(4); w.steer(Kind::kIn, 4); w.down(4); }, "n4 is dropped"},
      {"a newcomer may be rebooting", 3, 3, [&](World& w) { join(w, {4}, seconds(5)); }, "n4 is dropped in 55 s"},
      {"it is not", 3, 3, [&](World& w) { join(w, {4}, seconds(60)); }, "n4 is dropped"},
      {"requests fail for them", 3, 3, [&](World& w) { join(w, {4, 5, 6}, seconds(2)); never(w); hold(w, 1); }, "n4, n5, n6 are dropped"},
      {"of a founder", 1, 3, [&](World& w) { join(w, {2, 3}, seconds(2)); }, "n2, n3 are dropped"},
      {"one was to make up for a removal", 3, 3, [&](World& w) { join(w, {4}, seconds(60)); w.change({.steps = {.leaves = {}, .removes = {"n3"}}}); }, "n4 is dropped: too_few_members"},
  });
  // clang-format on
}

TEST_CASE("autopilot: a member that is out owns nothing, has no vote, and gets both back") {
  World world(4);
  const auto member_4 = [&] { return *world.view->topology().find(id_of(4)); };
  world.steer(Kind::kOut, 4);
  CHECK_FALSE(membership::is_voter(member_4()));
  CHECK(world.view->counts(id_of(4)));
  world.finish_move();
  CHECK_FALSE(world.view->counts(id_of(4)));
  CHECK(world.view->shortfall() == 0);

  world.steer(Kind::kIn, 4);
  CHECK_FALSE(membership::is_voter(member_4()));
  SUBCASE("all of it") {
    world.finish_move();
    CHECK(membership::is_voter(member_4()));
    CHECK(world.view->owned_counts().at(id_of(4)) >= 47);  // of 48
  }
  SUBCASE("it stays out after an abort") {
    world.change({.transition = world.view->transition_id(), .abort = true});
    CHECK(membership::is_out(member_4()));
  }
  SUBCASE("or if it is dropped") {
    world.steer(Kind::kDrop, 4);
    CHECK(membership::is_out(member_4()));
    CHECK(world.view->transition_id() == 0);
  }
}

TEST_CASE("autopilot: a step counts only in the epoch for which it was found") {
  World world(4);
  const EpochChange::Steering step{Kind::kOut, {id_of(4)}, world.view->epoch()};
  hold(world, 1);
  CHECK(next_epoch(*world.view, {.steering = step}).error() == "the topology has moved on");
}

TEST_CASE("autopilot: when an heir is dropped, the member that it was to replace stays") {
  World world(3);
  pb::TopologyMember heir = member(3);
  heir.set_id(id_of(9).value);
  world.change({.replaces = {heir}});
  world.steer(Kind::kDrop, 9);
  CHECK(world.view->transition_id() == 0);
  CHECK(membership::is_voter(*world.view->topology().find(id_of(3))));
  CHECK(world.view->topology().find_removed(id_of(9))->heir_of() == id_of(3).value);
}

TEST_CASE("plan: that of a removal during a move outlasts cutovers, but no other change") {
  World world(5);
  const auto removal = [&world] {
    return view_of(next_epoch(*world.view, {.steps = {.removes = {"n4"}}}));
  };
  world.change({.joins = {member(6)}});
  const uint64_t pin = plan_pin(*world.view, *removal());
  const uint64_t digest = plan_digest(*removal());
  PartitionSet half(world.view->partitions());
  for (uint32_t partition = 0; partition < world.view->partitions(); partition += 2)
    half.insert(partition);
  world.change({.transition = world.view->transition_id(), .copied = half});
  REQUIRE(plan_digest(*removal()) != digest);
  CHECK(plan_pin(*world.view, *removal()) == pin);
  world.change({.joins = {member(7)}});
  CHECK(plan_pin(*world.view, *removal()) != pin);
}

}  // namespace
}  // namespace torc::node::autopilot_rules_test

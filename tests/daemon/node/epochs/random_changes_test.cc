// Random changes that overlap, are forced and aborted: every topology that they leave can be
// planned from.
#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <set>
#include <string>

#include "daemon/node/epochs/next_epoch.h"
#include "daemon/node/operators/abort_report.h"
#include "daemon/node/operators/change_plan.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node::random_changes_test {
namespace {

class Operator {
 public:
  explicit Operator(uint64_t seed) : random_(seed) {}

  // Many are refused.
  EpochChange next(const ClusterView& view) {
    const auto& members = view.topology().body().members();
    const auto anyone = [&] { return members[static_cast<int>(below(members.size()))].name(); };
    EpochChange change;
    if (view.transition_id() != 0 && below(4) != 0) {
      change.transition = view.transition_id();
      change.abort = below(3) == 0;
      change.copied = PartitionSet(view.partitions());
      const uint32_t percent = below(110);
      for (uint32_t p = 0; p < view.partitions(); ++p) {
        if (!change.abort && below(100) < percent) change.copied.insert(p);
      }
    } else if (below(5) == 0) {
      change.steps = {.removes = {anyone()}, .force = true};
    } else if (below(5) == 0) {
      change.replaces = {member(++last_member_)};
      change.replaces[0].set_name(anyone());
    } else if (members.size() < 5 && below(4) == 0) {
      change.joins = {member(++last_member_)};
    } else {
      if (below(3) == 0) change.steps.leaves = {anyone()};
      for (uint32_t i = below(3); i > 0; --i) change.steps.weights.push_back({anyone(), below(2)});
      if (below(4) == 0) change.steps.racks = {{anyone(), std::to_string(below(2))}};
      if (below(3) == 0) change.steps.replication = 1 + below(3);
      change.steps.rebalance = change.steps.empty();
    }
    return change;
  }

 private:
  uint32_t below(uint64_t limit) { return static_cast<uint32_t>(random_() % limit); }

  std::mt19937_64 random_;
  uint32_t last_member_ = 3;
};

// The next change would take the copies of owners without weight away, and have no place for them.
bool drops_copies(const ClusterView& view) {
  const pb::TopologyBody& body = view.topology().body();
  const auto owned = view.owned_counts();
  const auto has_weight = [](const auto& one) { return one.weight() > 0; };
  const auto gives_up = [&](const auto& one) {
    return one.weight() == 0 && owned.contains({one.id()});
  };
  return std::ranges::count_if(body.members(), has_weight) < body.parameters().replication() &&
         std::ranges::any_of(body.members(), gives_up);
}

TEST_CASE("random changes: an abort leaves members with weight for all copies") {
  size_t aborts = 0;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    Operator someone(seed);
    auto view = joined(*founded(77, 1), {2, 3});
    for (int step = 0; step < 100; ++step) {
      const EpochChange change = someone.next(*view);
      if (!change.steps.empty()) {
        if (const auto plan = plan_change(*view, change, {})) plan_json(*plan, "n1-1");
      }
      const SealedTopology next = next_epoch(*view, change);
      if (!next) continue;
      const auto before = std::exchange(view, view_of(next));
      if (!change.abort) continue;
      ++aborts;
      report_abort(*before, *view, [](NodeId) { return true; });
      REQUIRE(!drops_copies(*view));
    }
  }
  CHECK(aborts > 1000);
}

TEST_CASE("random changes: members without data get neither a vote nor a place in a table") {
  size_t seen = 0;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    Operator someone(seed);
    auto view = joined(*founded(77, 1), {2, 3});
    std::set<uint64_t> dataless;
    for (uint32_t step = 0; step < 100; ++step) {
      EpochChange change = someone.next(*view);
      if (step % 20 == 0) change = {};
      if (step % 20 == 0 || !change.joins.empty()) {
        change.joins.push_back(member(100 + step));
        change.joins.back().set_weight(0);
        dataless.insert(change.joins.back().id());
      }
      if (!change.steps.empty()) {
        if (const auto plan = plan_change(*view, change, {})) plan_json(*plan, "n1-1");
      }
      const SealedTopology next = next_epoch(*view, change);
      if (!next) continue;
      const auto before = std::exchange(view, view_of(next));
      if (step % 20 == 0) CHECK(view->transition_id() == before->transition_id());
      for (const pb::TopologyMember& one : view->topology().body().members()) {
        if (!dataless.contains(one.id())) continue;
        ++seen;
        REQUIRE(membership::is_dataless(one));
        REQUIRE(one.weight() == 0);
        REQUIRE(std::ranges::count(view->ring().members(), one.name()) == 0);
        REQUIRE(std::ranges::count(view->source_ring().members(), one.name()) == 0);
      }
    }
  }
  CHECK(seen > 1000);
}

TEST_CASE("random changes: a plan mends a topology in which every member has weight 0") {
  const auto sound = joined(*founded(77, 1), {2, 3});
  pb::TopologyBody body = sound->topology().next_body();
  for (pb::TopologyMember& one : *body.mutable_members()) one.set_weight(0);
  EpochChange change;
  change.steps.weights = {{"n1", 1}};
  const auto plan = plan_change(*view_of(membership::Topology::seal(body)), change, {});
  REQUIRE(plan);
  CHECK(plan->before.racks_violated == 0);
}

}  // namespace
}  // namespace torc::node::random_changes_test

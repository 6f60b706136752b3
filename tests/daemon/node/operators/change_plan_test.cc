#include "daemon/node/operators/change_plan.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::change_plan_test {
namespace {

EpochChange steps(ChangeSteps steps) {
  EpochChange change;
  change.steps = std::move(steps);
  return change;
}

ChangePlan::Member row(const ChangePlan& plan, const std::string& name) {
  for (const ChangePlan::Member& member : plan.members) {
    if (member.name == name) return member;
  }
  throw std::runtime_error("no such member in the plan");
}

TEST_CASE("change plan: what the leaver gives up the others take") {
  const auto view = joined(*founded(77, 1), {2, 3, 4});
  const auto plan = plan_change(*view, steps({.leaves = {"n3"}}), {});
  REQUIRE(plan);
  CHECK(plan->change == "leave n3");
  CHECK(plan->epoch == view->epoch());
  const ChangePlan::Member leaver = row(*plan, "n3");
  CHECK(leaver.before);
  CHECK(!leaver.after);
  CHECK(leaver.out == leaver.partitions_before);
  CHECK(leaver.in == 0);
  uint64_t in = 0;
  for (const ChangePlan::Member& member : plan->members) {
    CHECK(member.partitions_after == member.partitions_before + member.in - member.out);
    in += member.in;
  }
  CHECK(in == leaver.out);
  CHECK(plan->moved == in);
  CHECK(plan->objection.empty());
}

TEST_CASE("change plan: what force gives up is told before it is committed") {
  const auto view = joined(*founded(77, 1), {2, 3});
  const auto plan = plan_change(*view, steps({.removes = {"n3", "n2"}, .force = true}), {});
  REQUIRE(plan);
  CHECK(plan->warning.starts_with("n2, n3 are removed without a majority"));
  CHECK(nlohmann::json::parse(plan_json(*plan, "n1-1"))["warning"] == plan->warning);
  const auto plain = plan_change(*view, steps({.removes = {"n3"}}), {});
  REQUIRE(plain);
  CHECK(nlohmann::json::parse(plan_json(*plain, "n1-1"))["warning"].is_null());
}

TEST_CASE("change plan: bytes are those of the member that gives, or nothing when nobody said") {
  const auto view = joined(*founded(77, 1), {2, 3});
  const auto change = steps({.leaves = {"n3"}});
  const auto silent = plan_change(*view, change, {});
  REQUIRE(silent);
  CHECK(!row(*silent, "n3").bytes_out);
  CHECK(!row(*silent, "n1").bytes_in);

  const uint64_t partitions = row(*silent, "n3").partitions_before;
  const auto told = plan_change(*view, change, {{id_of(3), {partitions * 100}}, {id_of(1), {7}}});
  REQUIRE(told);
  CHECK(row(*told, "n3").bytes_out == partitions * 100);
  CHECK(row(*told, "n1").bytes_in == row(*told, "n1").in * 100);
  CHECK(row(*told, "n2").bytes_in == row(*told, "n2").in * 100);
  CHECK(row(*told, "n3").bytes_in == 0);

  // Who did not say is taken for an average one.
  const uint64_t others = row(*silent, "n1").partitions_before;
  const auto guessed = plan_change(*view, change, {{id_of(1), {others * 50}}});
  REQUIRE(guessed);
  CHECK(row(*guessed, "n3").bytes_out == partitions * 50);
}

TEST_CASE("change plan: a large partition counts for the member that gets it, and for the time") {
  const auto view = joined(*founded(77, 1), {2, 3});
  uint32_t large = 0;
  while (view->owners(large)[0] != id_of(3)) ++large;
  const uint64_t bytes = 60 * view->migration_rate();
  const StoreBytes store{bytes + 100 * (view->owned_counts().at(id_of(3)) - 1), {{large, bytes}}};
  const auto plan = plan_change(*view, steps({.leaves = {"n3"}}), {{id_of(3), store}});
  REQUIRE(plan);
  const bool goes_to_n1 = plan->next->next_owners(large)[0] == id_of(1);
  const auto gets = row(*plan, goes_to_n1 ? "n1" : "n2");
  const auto other = row(*plan, goes_to_n1 ? "n2" : "n1");
  CHECK(gets.bytes_in == bytes + 100 * (gets.in - 1));
  CHECK(other.bytes_in == 100 * other.in);
  CHECK(plan->seconds == doctest::Approx(60).epsilon(0.01));
}

TEST_CASE("change plan: an heir has to be given all that its name owns") {
  const auto view = joined(*founded(), {2, 3, 4});
  EpochChange change;
  change.replaces = {member(3)};
  change.replaces[0].set_id(id_of(9).value);
  const auto plan = plan_change(*view, change, {});
  REQUIRE(plan);
  const ChangePlan::Member heir = row(*plan, "n3");
  CHECK(heir.in == heir.partitions_after);
  CHECK(heir.out == 0);
  CHECK(plan->moved == heir.in);
  CHECK(row(*plan, "n1").in == 0);
}

TEST_CASE("change plan: too few members show as shortfall, uneven weights as load") {
  const auto view = joined(*founded(), {2});
  EpochChange change;
  change.joins = {member(3)};
  const auto plan = plan_change(*view, change, {});
  REQUIRE(plan);
  CHECK(plan->before.shortfall == 64);
  CHECK(plan->after.shortfall == 0);
  CHECK(plan->after.racks_violated == 0);
  CHECK(plan->after.load_max == doctest::Approx(1));
}

TEST_CASE("change plan: what cannot be committed is shown with the reason") {
  const auto view = joined(*founded(), {2, 3, 4});
  auto plan = plan_change(*view, steps({.leaves = {"n3"}}), {});
  REQUIRE(plan);
  plan->objection = "'n3' is dead, so it cannot leave; replace or remove it";
  const auto json = nlohmann::json::parse(plan_json(*plan, ""));
  CHECK(json["plan"] == nullptr);
  CHECK(json["refused"] == plan->objection);
  CHECK(plan_change(*view, steps({.leaves = {"n9"}}), {}).error() == "no member is called 'n9'");
}

TEST_CASE("change plan: it takes as long as the member with most to copy, at the present rate") {
  const auto view = joined(*founded(77, 1), {2, 3});
  const uint64_t rate = view->migration_rate();
  const auto plan = plan_change(*view, steps({.leaves = {"n3"}}), {{id_of(3), {60 * rate}}});
  REQUIRE(plan);
  const uint64_t most = std::max(row(*plan, "n1").in, row(*plan, "n2").in);
  CHECK(plan->seconds == doctest::Approx(60.0 * static_cast<double>(most) /
                                         static_cast<double>(row(*plan, "n3").out)));
}

TEST_CASE("change plan: the JSON has every figure by its name") {
  const auto view = joined(*founded(), {2, 3, 4});
  const auto plan = plan_change(*view, steps({.leaves = {"n4"}, .racks = {{"n2", "r1"}}}), {});
  REQUIRE(plan);
  const auto json = nlohmann::json::parse(plan_json(*plan, "n1-00000007"));
  CHECK(json["plan"] == "n1-00000007");
  CHECK(json["epoch"] == 3);
  CHECK(json["change"] == "leave n4, rack n2=r1");
  CHECK(json["refused"] == nullptr);
  CHECK(json["eta_s"] == 0);
  CHECK(json["moved"] == plan->moved);
  CHECK(json["before"]["rack_violations"] == 0);
  CHECK(json["after"]["replication"] == 3);
  CHECK(json["after"]["shortfall"] == plan->after.shortfall);
  CHECK(json["after"]["max_over_share"] > 0.9);
  REQUIRE(json["members"].size() == 4);
  CHECK(json["members"][1]["name"] == "n2");
  CHECK(json["members"][1]["after"]["rack"] == "r1");
  CHECK(json["members"][3]["after"] == nullptr);
  CHECK(json["members"][3]["partitions_out"] == json["members"][3]["before"]["partitions"]);
  CHECK(json["members"][3]["bytes_out"] == nullptr);
}

}  // namespace
}  // namespace torc::node::change_plan_test

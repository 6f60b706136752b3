// Machines die, and the cluster gets well with no operator, or names the command that it needs.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/scenarios/move_story.h"
#include "tests/sim/copies.h"

namespace torc::sim::self_healing_test {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

struct HealingStory : MoveStory {
  explicit HealingStory(size_t members, size_t spares = 0, Duration out_after = minutes(15))
      : MoveStory(ClusterOptions{
            .nodes = members, .spares = spares, .partitions = 64, .out_after = out_after}) {
    begin(members);
    settle();
  }

  // Three copies of each key, on members that run.
  bool has_healed(size_t i = 0) {
    const node::NodeMetrics metrics = node(i).metrics();
    return metrics.members_dead + metrics.members_suspect + metrics.partitions_moving +
               metrics.copies_missing ==
           0;
  }
  void wait_until_healed(Duration limit) {
    run_for(seconds(15));
    REQUIRE(run_until([&] { return has_healed(); }, limit));
    run_for(seconds(5));
    std::vector<std::string> keys;
    keys.reserve(written.size());
    for (const auto& [key, value] : written) keys.push_back(key);
    CHECK(compare_copies(*this, keys, false) == "");
    check_all(0);
    CHECK_MESSAGE(verdict().clean(), verdict().message());
  }
  nlohmann::json autopilot(node::AutopilotRequest request = {}) {
    if (!request.is_question()) REQUIRE(std::holds_alternative<node::TextReply>(*call(0, request)));
    return nlohmann::json::parse(
        std::get<node::TextReply>(*call(0, node::AutopilotRequest{})).text);
  }
  std::string condition(const std::string& id) {
    const nlohmann::json all = status(0);
    for (const nlohmann::json& one : all["conditions"]) {
      if (one["id"] == id) return one["text"];
    }
    return {};
  }
  void wait_for_member(const std::string& name) {
    REQUIRE(run_until([&] { return !member(0, name).is_null(); }, seconds(30)));
  }
};

TEST_CASE("self-healing: one of four dies for good, and after 15 minutes there are three copies") {
  HealingStory story(4);
  story.switch_off(3);
  story.run_for(minutes(14));
  CHECK(story.autopilot()["next"]["in_s"].get<int>() == doctest::Approx(60).epsilon(0.5));
  CHECK(story.status(0)["copies_missing"] == 48);
  story.wait_until_healed(minutes(2));
  CHECK(story.members(0) == "n1 n2 n3 n4:out");
  const nlohmann::json status = story.status(0);
  CHECK(status["health"] == "healthy");
  CHECK(status["alarms"].empty());
  CHECK(status["settled"] == true);
  CHECK(status["failures_survived"] == 1);
}

TEST_CASE("self-healing: a member that was out takes its share back, and no deleted key with it") {
  HealingStory story(4, 0, seconds(20));
  story.switch_off(3);
  story.wait_until_healed(minutes(1));
  std::vector<std::string> deleted;
  for (auto& [key, value] : story.written) {
    REQUIRE(heard(story.del(0, key)) == "OK");
    deleted.push_back(key);
    value = "(nothing)";
  }
  story.run_for(minutes(2));
  REQUIRE(compare_copies(story, deleted, true) == "");  // it holds no purge back
  story.switch_on(3);
  REQUIRE(story.run_until([&] { return story.members(0) == "n1 n2 n3 n4"; }, minutes(1)));
  CHECK(story.member(0, "n4")["partitions"] == 48);
  CHECK(compare_copies(story, deleted, true) == "");
  story.check_all(3);
}

TEST_CASE("self-healing: a second death is survived like the first") {
  HealingStory story(3, 2, seconds(20));
  story.switch_off(2);
  story.run_for(minutes(1));
  CHECK(story.condition("autopilot_held") ==
        "n3 does not go out: too few members run for 3 copies");
  story.start(3);
  story.wait_until_healed(minutes(1));
  story.switch_off(1);
  story.run_for(minutes(1));
  story.check_all(0);
  story.start(4);
  story.write_until(0, [&] { return story.has_healed(); });
  story.wait_until_healed(minutes(1));
  CHECK(story.members(0) == "n1 n2:out n3:out n4 n5");
  CHECK(story.status(0)["health"] == "healthy");
}

TEST_CASE("self-healing: one of three goes out while a newcomer copies, and three voters stay") {
  HealingStory story(3, 2, seconds(20));
  story.pause_moves(0, true);
  story.start(3);
  story.wait_for_member("n4");
  story.switch_off(2);
  REQUIRE(story.run_until([&] { return story.members(0).contains("n3:out"); }, minutes(1)));
  story.run_for(seconds(2));
  story.switch_off(1);
  story.switch_on(2);
  story.run_for(seconds(15));
  story.pause_moves(0, false);  // an epoch, which two voters could not decide
  story.start(4);
  story.wait_until_healed(minutes(3));
}

TEST_CASE("self-healing: three newcomers die owning nothing, and the old three serve again") {
  HealingStory story(3, 3, Duration(0));
  story.pause_moves(0, true);
  for (const size_t i : {3, 4, 5}) story.start(i);
  for (const char* name : {"n4", "n5", "n6"}) story.wait_for_member(name);
  story.run_for(seconds(3));
  for (const size_t i : {3, 4, 5}) story.switch_off(i);
  size_t first = 0;  // to find two dead; the others may only hear that these were dropped
  const auto finds_dead = [&] {
    for (first = 0; first < 3 && story.node(first).metrics().members_dead < 2;) ++first;
    return first < 3;
  };
  REQUIRE(story.run_until(finds_dead, minutes(1)));
  const auto serves = [&] { return story.node(first).metrics().partitions_unavailable == 0; };
  CHECK_FALSE(serves());
  CHECK(story.run_until(serves, seconds(10)));
  story.check_all(0);
  story.wait_until_healed(minutes(2));
  CHECK(story.members(0) == "n1 n2 n3");

  // One of them was only switched off.
  story.pause_moves(0, false);
  story.switch_on(3);
  CHECK(story.run_until([&] { return story.members(0) == "n1 n2 n3 n4"; }, minutes(1)));
  story.check_all(3);
}

TEST_CASE("self-healing: a newcomer that was dropped before it heard of its admission joins") {
  HealingStory story(3, 1);
  story.node(3).set_deaf(true);
  story.start(3);
  story.wait_for_member("n4");
  story.switch_off(3);
  story.wait_until_healed(minutes(2));
  REQUIRE(story.members(0) == "n1 n2 n3");
  story.node(3).set_deaf(false);
  story.switch_on(3);
  CHECK(story.run_until([&] { return story.members(0) == "n1 n2 n3 n4"; }, minutes(1)));
}

TEST_CASE("self-healing: a member dies while another leaves; it is removed, and the leave ends") {
  HealingStory story(5);
  story.may_be_removed(4);
  story.pause_moves(0, true);
  story.change(0, {.leaves = {"n5"}});
  story.switch_off(3);
  story.pause_moves(0, false);
  story.run_for(minutes(1));
  REQUIRE(story.is_moving(0));
  CHECK(story.status(0)["conditions"].dump().contains("torc remove n4"));
  story.change(0, {.removes = {"n4"}});
  story.wait_until_healed(minutes(1));
  CHECK(story.members(0) == "n1 n2 n3");
  CHECK(story.is_gone(4));
}

TEST_CASE("self-healing: a replacement dies when it owns a part; it goes out like any member") {
  size_t members = 4;
  SUBCASE("of four members") {}
  SUBCASE("of three, and a machine with another name comes") {
    members = 3;
  }
  HealingStory story(members, 1, seconds(20));
  const size_t last = members - 1;
  story.steer(0, {.rate = node::kMigrationRateMin});
  for (int i = 0; i < 200; ++i)
    REQUIRE(story.set(0, "large" + std::to_string(i), std::string(20'000, 'v')) == "OK");
  story.crash(last);
  story.run_for(seconds(12));
  story.set_up_anew(last, true);
  story.start(last);
  REQUIRE(story.run_until([&] { return story.is_moving(0); }, seconds(20)));
  const uint64_t moving = story.node(0).metrics().partitions_moving;
  REQUIRE(story.run_until([&] { return story.node(0).metrics().partitions_moving < moving; },
                          seconds(30)));
  REQUIRE(story.is_moving(0));
  story.switch_off(last);
  story.steer(0, {.rate = 1 << 20});
  story.run_for(seconds(15));
  if (members == 3) story.start(3);
  story.wait_until_healed(minutes(2));
}

TEST_CASE("self-healing: a plan from before a join is refused, though removals need not wait") {
  HealingStory story(4, 1);
  story.pause_moves(0, true);
  story.switch_off(3);
  story.run_for(seconds(15));
  const auto planned = story.call(0, node::PlanRequest{{.removes = {"n4"}}});
  const nlohmann::json plan = nlohmann::json::parse(std::get<node::TextReply>(*planned).text);
  story.start(4);
  story.wait_for_member("n5");
  const auto done = story.call(0, node::CommitRequest{plan["plan"]});
  CHECK(std::get<node::ErrorReply>(*done).code == node::ErrorReply::kPlanChanged);
}

TEST_CASE("self-healing: two of five are lost; their heirs wait for force, and are admitted then") {
  HealingStory story(5, 0, seconds(20));
  for (const size_t i : {3, 4}) story.crash(i);
  story.run_for(seconds(30));
  for (const size_t i : {3, 4}) {
    story.set_up_anew(i, true);
    story.start(i);
  }
  story.run_for(minutes(3));
  for (const size_t i : {3, 4}) {
    REQUIRE(story.node(i).running());
    CHECK(story.node(i).last_warning().contains("`torc remove n4 n5 --force`"));
  }
  CHECK(story.condition("autopilot_held").contains("more than a third of the owners are down"));
  story.change(0, {.removes = {"n4", "n5"}, .force = true});
  story.settle();
  CHECK(story.members(0) == "n1 n2 n3 n4 n5");
  story.run_for(seconds(2));
  CHECK(story.status(0)["health"] == "healthy");
}

TEST_CASE("self-healing: a hold keeps a member in, and ends by itself or by an operator") {
  HealingStory story(4, 0, seconds(20));
  CHECK(story.autopilot({.hold = minutes(5)})["hold_s"] == 300);
  story.switch_off(3);
  story.run_for(minutes(4));
  CHECK(story.condition("autopilot_held") == "n4 does not go out: an operator holds the autopilot");
  SUBCASE("by itself") {
    story.run_for(minutes(1));
  }
  SUBCASE("by an operator") {
    CHECK(story.autopilot({.hold = seconds(0)})["is_held"] == false);
  }
  story.wait_until_healed(seconds(15));
}

TEST_CASE("self-healing: no data moves to a disk that has no room for it") {
  HealingStory story(4, 0, seconds(20));
  constexpr uint64_t kTotal = uint64_t{1} << 30;
  story.node(1).tell_disk_space({.free = kTotal / 5 + 10, .total = kTotal});
  story.switch_off(3);
  story.run_for(minutes(1));
  CHECK(story.condition("autopilot_held").ends_with("too little room for the data on n2"));
  story.node(1).tell_disk_space({.free = kTotal, .total = kTotal});
  story.wait_until_healed(seconds(30));
}

}  // namespace
}  // namespace torc::sim::self_healing_test

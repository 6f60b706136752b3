// The status says how the cluster is, and the commands that it names work.
#include <doctest/doctest.h>

#include "tests/scenarios/move_story.h"

namespace torc::sim::advice_test {
namespace {

using nlohmann::json;
using std::chrono::seconds;

struct AdviceStory : MoveStory {
  using MoveStory::MoveStory;

  std::string health() { return status(0)["health"]; }
  // Empty unless the condition holds.
  std::string advice(const std::string& id) {
    const json all = status(0);
    for (const json& condition : all["conditions"]) {
      if (condition["id"] == id) return condition["advice"];
    }
    return {};
  }
  void lose(std::initializer_list<size_t> members) {
    for (const size_t i : members) crash(i);
    REQUIRE(
        run_until([&] { return node(0).metrics().members_dead == members.size(); }, seconds(90)));
  }
  bool becomes_healthy() {
    for (int i = 0; i < 120 && health() != "healthy"; ++i) run_for(seconds(1));
    return health() == "healthy";
  }
};

TEST_CASE("advice: a member that is down degrades the cluster before it is an alarm") {
  AdviceStory story(3);
  story.begin(3);
  REQUIRE(story.becomes_healthy());
  CHECK(story.status(0)["conditions"] == json::array());
  story.crash(2);
  const json status = story.status(0);
  CHECK(status["health"] == "degraded");
  CHECK(status["alarms"] == json::array());
  CHECK(status["conditions"].at(0)["id"] == "member_down");
  CHECK(status["conditions"].at(0)["subject"] == "n3");
  story.start(2);
  CHECK(story.becomes_healthy());
}

TEST_CASE("advice: one of three members cannot be removed, so it is to be replaced") {
  AdviceStory story(3);
  story.begin(3);
  story.lose({2});
  CHECK(story.advice("member_down").contains("--name n3 --replace --join "));
  CHECK_FALSE(story.advice("member_down").contains("torc remove"));
  story.set_up_anew(2, true, "its disk is lost");
  story.start(2);
  CHECK(story.becomes_healthy());
  story.check_all(2);
}

TEST_CASE("advice: one of four members can be removed") {
  AdviceStory story(4);
  story.begin(4);
  story.lose({3});
  CHECK(story.advice("member_down").contains("`torc remove n4`"));
  story.pause_moves(0, true);
  story.change(0, {.removes = {"n4"}});
  CHECK(story.advice("member_down").starts_with("wait until the data of n4 has moved"));
  CHECK(story.advice("member_down").contains("`torc migration --resume`"));
  story.pause_moves(0, false);
  CHECK(story.becomes_healthy());
}

TEST_CASE("advice: without a majority only force is left, and then members are lacking") {
  AdviceStory story(3);
  story.begin(3);
  story.lose({1, 2});
  CHECK(story.health() == "unavailable");
  CHECK(story.status(0)["conditions"].at(0)["id"] == "keys_unavailable");
  CHECK(story.advice("member_down").contains("`torc remove n2 n3 --force`"));
  story.change(0, {.removes = {"n2", "n3"}, .force = true});
  story.run_for(seconds(5));
  CHECK(story.health() == "degraded");
  CHECK(story.advice("too_few_members").contains("--join "));
  CHECK(story.advice("too_few_members").contains("`torc replication 1`"));
}

TEST_CASE("advice: a lone survivor that has restarted must accept its disk before it can force") {
  AdviceStory story(3);
  story.begin(3);
  story.lose({1, 2});
  story.crash(0);
  story.start(0);
  story.run_for(seconds(30));
  CHECK(story.advice("member_down")
            .contains("`torc accept-loss n1`, then `torc remove n2 n3 --force`"));
  story.call(0, node::AcceptLossRequest{"n1"});
  story.run_for(seconds(5));
  story.change(0, {.removes = {"n2", "n3"}, .force = true});
  story.run_for(seconds(5));
  story.check_all(0);
}

TEST_CASE("advice: the only owner of some keys cannot be replaced") {
  AdviceStory story(3, 1, 1);
  story.begin(3);
  story.lose({2});
  CHECK(story.advice("member_down").contains("`torc remove n3 --force`"));
  story.change(0, {.removes = {"n3"}, .force = true});
  CHECK(story.becomes_healthy());
}

}  // namespace
}  // namespace torc::sim::advice_test

// Links that stay cut between members that gossip calls alive, since others reach both.
#include <doctest/doctest.h>

#include <string>

#include "tests/scenarios/move_story.h"
#include "tests/scenarios/step_requests.h"

namespace torc::sim::cut_link_test {
namespace {

using std::chrono::seconds;

struct CutStory : MoveStory {
  explicit CutStory(size_t nodes) : MoveStory(ClusterOptions{.nodes = nodes, .partitions = 64}) {}

  void cut(size_t a, size_t b) {
    network().cut(a, b);
    network().cut(b, a);
  }
  void cut_all_but(size_t hub) {
    for (size_t a = 0; a < size(); ++a) {
      for (size_t b = 0; b < a; ++b) {
        if (a != hub && b != hub) cut(a, b);
      }
    }
  }
  // Counts 60 keys up to `expected` through node i.
  void count(size_t i, int expected) {
    for (int k = 0; k < 60; ++k) {
      CAPTURE(k);
      const node::StepsRequest request = incr_request("counter" + std::to_string(k));
      const Instant began = now();
      CHECK(std::holds_alternative<node::StepsReply>(*call(i, request)));
      CHECK((now() - began) / std::chrono::milliseconds(1) < 1000);
      CHECK(read(i, request.key) == std::to_string(expected));
    }
  }
};

TEST_CASE("cut link: counters go on through a daemon that reaches a majority of the owners") {
  CutStory story(5);
  story.begin(5);
  story.count(0, 1);
  SUBCASE("one owner reaches no other") {
    for (const size_t i : {1, 2, 3}) story.cut(4, i);
  }
  SUBCASE("one is dead, and the others do not reach each other") {
    story.crash(2);
    story.cut(3, 4);
  }
  SUBCASE("all reach only this daemon") {
    story.cut_all_but(0);
  }
  story.run_for(seconds(40));
  story.count(0, 2);
  story.network().mend_all();
  story.run_for(seconds(40));
  story.count(1, 3);
}

TEST_CASE("cut link: the only member that reaches a majority has its copies cut over") {
  for (size_t hub = 0; hub < 5; ++hub) {
    CAPTURE(hub);
    CutStory story(5);
    story.begin(5);
    story.cut_all_but(hub);
    story.run_for(seconds(30));
    story.change(hub, {.weights = {{"n" + std::to_string(hub + 1), 2}}});
    const auto moving = story.node(hub).metrics().partitions_moving;
    story.run_for(seconds(60));
    // A few partitions may move between the others, and wait for their links.
    CHECK(story.node(hub).metrics().partitions_moving < moving / 2);
  }
}

TEST_CASE("cut link: a join or a leave ends, whichever link is cut") {
  for (const bool joins : {true, false}) {
    for (size_t a = 1; a < 5; ++a) {
      for (size_t b = 0; b < a; ++b) {
        if (joins && a == 4 && b == 0) continue;  // the newcomer knows no other address
        CAPTURE(joins);
        CAPTURE(a);
        CAPTURE(b);
        CutStory story(5);
        story.begin(joins ? 4 : 5);
        story.may_be_removed(4);
        story.cut(a, b);
        size_t asked = 0;
        while (asked == a || asked == b) ++asked;
        joins ? story.start(4) : story.change(asked, {.leaves = {"n5"}});
        CHECK(story.run_until([&] { return story.is_at_rest(asked, joins ? 5 : 4); }, seconds(90)));
        story.check_all(asked);
        CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
      }
    }
  }
}

TEST_CASE("cut link: a newcomer that reaches no majority is not told to accept a loss") {
  CutStory story(4);
  story.begin(3);
  for (const size_t i : {1, 2}) story.cut(3, i);
  story.start(3);
  story.run_for(seconds(60));
  const std::string alarms = story.status(3)["alarms"].dump();
  CHECK_MESSAGE(alarms.contains("mend that first"), alarms);
  CHECK(!alarms.contains("accept-loss"));
}

TEST_CASE("cut link: a daemon that has left and waits for the members does not call them down") {
  CutStory story(5);
  story.begin(5);
  story.may_be_removed(4);
  for (const size_t i : {2, 3}) story.cut(4, i);
  story.change(0, {.leaves = {"n5"}});
  story.run_for(seconds(120));
  const auto status = story.status(4);
  REQUIRE(status["dismissed"] == true);
  CHECK(status["serves_all"] == false);
  CHECK(status["alarms"].dump().contains("no longer a member"));
  CHECK_FALSE(status["alarms"].dump().contains(" down"));
  CHECK_FALSE(status["service"].dump().contains(" down"));
}

TEST_CASE("cut link: nobody counts on a link that keeps failing, also while it works") {
  for (const int cut_seconds : {8, 14, 45}) {
    CAPTURE(cut_seconds);
    CutStory story(3);
    story.begin(3);
    for (const uint32_t survived : {1, 0, 0}) {
      story.cut(0, 1);
      story.run_for(seconds(cut_seconds));
      story.network().mend_all();
      story.run_for(seconds(8));
      for (size_t i = 0; i < 3; ++i) CHECK(story.node(i).metrics().failures_survived == survived);
    }
    story.run_for(seconds(30));
    for (size_t i = 0; i < 3; ++i) CHECK(story.node(i).metrics().failures_survived == 1);
  }
}

TEST_CASE("cut link: an owner whose large answers are lost fails no command") {
  for (int k = 0; k < 12; ++k) {
    CAPTURE(k);
    CutStory story(3);
    story.begin(3);
    const std::string key = "large" + std::to_string(k);
    const std::string large(30'000, 'v');
    const node::StepsRequest request{key, command_from({{"GETSET", key, large}})};
    REQUIRE(story.set(0, request.key, large) == "OK");
    for (int i = 0; i < 2; ++i)
      REQUIRE(std::holds_alternative<node::StepsReply>(*story.call(0, request)));
    story.network().cut(1 + k % 2, 0);
    const Instant began = story.now();
    CHECK(std::holds_alternative<node::StepsReply>(*story.call(0, request)));
    CHECK((story.now() - began) / std::chrono::milliseconds(1) < 3000);
  }
}

TEST_CASE("cut link: it is found in time although the member beyond it keeps being suspected") {
  CutStory story(4);
  story.begin(4);
  story.network().config().without_datagrams = {{1, 2}, {1, 3}, {3, 1}};
  story.cut(0, 1);
  story.run_for(seconds(23));
  for (int second = 0; second < 30; ++second) {
    CAPTURE(second);
    for (const size_t i : {0, 1}) CHECK(story.node(i).metrics().copies_missing > 0);
    story.run_for(seconds(1));
  }
}

}  // namespace
}  // namespace torc::sim::cut_link_test

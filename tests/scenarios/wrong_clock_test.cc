// Wrong clocks that are no majority, and must not pass for one.
#include <nlohmann/json.hpp>
#include <string>

#include "tests/scenarios/expiry_story.h"

namespace torc::sim::wrong_clock_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// The key "k" has half an hour to live. After a blackout n1 has started, and one member whose clock
// is an hour ahead.
struct BlackoutStory : ExpiryStory {
  explicit BlackoutStory(size_t ahead) {
    set_for(0, "k", kHourMs / 2);
    run_for(seconds(12));
    for (size_t i = 0; i < size(); ++i) crash(i);
    node(ahead).wall().jump(kHourMs);
    start(0);
    start(ahead);
  }
};

TEST_CASE("expiry: a member that wakes, hears no clock and is behind keeps no expired key") {
  for (const size_t members : {2, 3}) {
    CAPTURE(members);
    ExpiryStory story(members);
    story.run_for(seconds(5));
    story.node(1).wall().jump(-kHourMs);
    story.run_for(seconds(6));
    story.set_for(0, "short", 15'000);
    story.set_for(0, "long", kHourMs);
    if (members == 3) story.crash(2);
    story.network().config().datagram_loss = 1'000'000;
    story.node(1).pause();
    story.run_for(seconds(32));
    story.node(1).resume();
    story.run_for(seconds(10));
    for (const size_t i : {0, 1}) {
      CHECK(story.read(i, "short") != "v");
      CHECK(story.read(i, "long") == "v");
    }
    story.network().config().datagram_loss = 0;
    story.run_for(seconds(10));
    for (const size_t i : {0, 1}) CHECK(story.read(i, "short") == "(nothing)");
  }
}

TEST_CASE("clocks: two that take turns at being ahead are no majority") {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    ExpiryStory story(ClusterOptions{.seed = seed, .nodes = 3});
    story.set_for(0, "k", kHourMs / 2);
    story.run_for(seconds(5));
    const milliseconds turn(125 << seed % 5);
    for (int ms = 0; ms < 60'000; ms += 2 * static_cast<int>(turn.count())) {
      if (seed % 2 == 0 && ms % 8000 == 0) {
        story.crash(ms % 3);
        story.start(ms % 3);
      }
      for (const size_t ahead : {1, 2}) {
        story.node(ahead).wall().jump(kHourMs);
        story.run_for(turn - milliseconds(50));
        for (size_t i = 0; i < 3; ++i) {  // a right clock is behind a time that has jumped
          REQUIRE(story.node(i).metrics().clock_ahead_ms > -kHourMs / 2);
        }
        story.node(ahead).wall().correct();
        story.run_for(milliseconds(50));
      }
    }
    story.run_for(seconds(10));
    story.check_all("k", "v");
  }
}

TEST_CASE("clocks: small steps back and forth do not hold up a large correction") {
  ExpiryStory story;
  for (int step = 0; step < 10; ++step) {
    for (const size_t i : {1, 2}) story.node(i).wall().jump(step % 2 == 0 ? 1200 : -1200);
    for (size_t i = 0; step == 4 && i < 3; ++i) story.node(i).wall().jump(kHourMs);
    story.run_for(seconds(4));
  }
  for (size_t i = 0; i < 3; ++i) CHECK(story.node(i).metrics().clock_ahead_ms < 2000);
}

TEST_CASE("clocks: a minority that keeps jumping does not keep the others from finding the time") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    ExpiryStory story(ClusterOptions{.seed = seed, .nodes = 7});
    for (size_t i = 0; i < 7; ++i) story.crash(i);
    for (size_t i = 4; i < 7; ++i) {
      story.node(i).wall().jump(kHourMs);
      story.start(i);
    }
    for (int second = 0; second < 22; ++second, story.run_for(seconds(1))) {
      for (size_t i = 4; i < 7; ++i)
        story.node(i).wall().jump(second % 2 == 0 ? kHourMs : -kHourMs);
      for (size_t i = 0; second == 6 && i < 4; ++i) story.start(i);
    }
    for (size_t i = 0; i < 4; ++i) {
      // One alarm may tell of partitions that the minority owns.
      const node::NodeMetrics metrics = story.node(i).metrics();
      CHECK(metrics.alarms <= std::min<uint64_t>(metrics.partitions_without_time, 1));
    }
  }
}

TEST_CASE("clocks: one that keeps jumping still counts for the time") {
  ExpiryStory story(4);
  for (size_t i = 0; i < 4; ++i) story.crash(i);
  story.node(3).wall().jump(kHourMs);
  story.start(3);
  for (int step = 0; step < 10; ++step, story.run_for(seconds(4))) {
    story.node(3).wall().jump(step % 2 == 0 ? kHourMs : -kHourMs);
    for (size_t i = 0; step == 4 && i < 2; ++i) story.start(i);
  }
  for (const size_t i : {0, 1}) CHECK(story.node(i).metrics().ready);
}

TEST_CASE("clocks: jumps that add up to centuries do not lock out a member with a right clock") {
  Story story;
  story.form();
  story.crash(2);
  for (int jumps = 0; jumps < 6; ++jumps) {
    for (const size_t i : {0, 1}) story.node(i).wall().jump(kHourMs * 24 * 365 * 60);
    story.run_for(seconds(20));
  }
  for (const size_t i : {0, 1}) story.node(i).wall().correct();
  story.run_for(seconds(20));
  CHECK(story.set(0, "k", "v") == "OK");
  story.start(2);
  story.run_for(seconds(20));
  CHECK(story.read(2, "k") == "v");
}

TEST_CASE("expiry: two of five clocks that are ahead end no key, although a third member was up") {
  ExpiryStory story(5);
  for (int k = 0; k < 20; ++k) story.set_for(0, std::to_string(k), kHourMs / 2);
  story.run_for(seconds(12));
  for (size_t i = 0; i < 5; ++i) story.crash(i);
  for (const size_t i : {0, 1}) story.node(i).wall().jump(kHourMs);
  for (const size_t i : {0, 1, 2}) story.start(i);
  story.run_for(seconds(2));  // n3 confirms the disks of the others
  story.node(2).stop();
  story.run_for(seconds(10));
  for (int k = 0; k < 20; ++k) CHECK(story.read(0, std::to_string(k)) != "(nothing)");
  for (const size_t i : {2, 3, 4}) story.start(i);
  story.run_for(seconds(10));
  for (int k = 0; k < 20; ++k) story.check_all(std::to_string(k), "v");
}

TEST_CASE("expiry: beside one clock that is ahead, the gauges of the others show no difference") {
  ExpiryStory story;
  story.node(0).wall().jump(kHourMs);
  story.run_for(seconds(5));
  CHECK(std::abs(story.node(0).metrics().clock_ahead_ms - kHourMs) < 1000);
  for (const size_t i : {1, 2}) CHECK(std::abs(story.node(i).metrics().clock_ahead_ms) < 1000);
  story.node(0).wall().jump(-2 * kHourMs);
  story.run_for(seconds(5));
  const auto status = story.call(1, node::StatusRequest{});
  CHECK(std::get<node::TextReply>(*status).text.contains(
      "n1: this daemon's clock is more than 10 s behind"));
}

TEST_CASE("expiry: a member that restarts still knows that a majority was ahead") {
  ExpiryStory story;
  story.crash(2);
  story.gain_an_hour_without_n3(seconds(4));
  story.run_for(seconds(8));
  for (const size_t i : {0, 1}) story.crash(i);
  for (const size_t i : {1, 2}) story.start(i);
  story.run_for(seconds(6));
  story.set_for(2, "new", kHourMs / 2);
  story.start(0);
  story.run_for(seconds(5));
  story.check_all("new", "v");
}

TEST_CASE("expiry: one monotonic clock that runs fast takes nothing from a lifetime") {
  ExpiryStory story;
  story.set_for(0, "old", 100);
  story.run_for(seconds(1));
  story.check_all("old", "(nothing)");
  story.node(2).pause();
  story.run_for(seconds(11));
  story.node(2).resume();
  story.run_for(seconds(5));
  story.set_for(0, "k", 30'000);
  for (int hop = 0; hop < 60; ++hop) {
    story.node(2).pause();
    story.node(2).resume_late(milliseconds(500));
    story.node(2).wall().correct();
    story.run_for(milliseconds(250));
  }
  story.run_for(seconds(13));
  story.check_all("k", "v");
  story.run_for(seconds(3));
  story.check_all("k", "(nothing)");
}

TEST_CASE("expiry: a clock that jumps after a blackout makes no majority with one that is gone") {
  BlackoutStory story(1);
  story.run_for(seconds(8));
  story.crash(1);
  story.node(1).wall().correct();
  story.run_for(seconds(1));
  story.node(0).wall().jump(kHourMs);
  story.run_for(seconds(2));
  for (const size_t i : {1, 2}) story.start(i);
  for (int tenths = 0; tenths < 100; ++tenths) {
    story.run_for(milliseconds(100));
    REQUIRE(story.read(0, "k") != "(nothing)");
  }
  story.check_all("k", "v");
}

TEST_CASE("expiry: nor does a clock that jumps in a short pause, with what was sent before") {
  for (int moment = 0; moment < 20; ++moment) {
    BlackoutStory story(2);
    story.run_for(seconds(8) + milliseconds(50 * moment));
    story.node(0).pause();
    story.run_for(milliseconds(900));
    story.node(2).wall().correct();
    story.node(0).wall().jump(kHourMs);
    story.node(0).resume();
    for (int tenths = 0; tenths < 30; ++tenths) {
      story.run_for(milliseconds(100));
      REQUIRE(story.read(0, "k") != "(nothing)");
    }
  }
}

TEST_CASE("expiry: a clock that was corrected during a short pause makes no majority after it") {
  for (int moment = 0; moment < 40; ++moment) {
    CAPTURE(moment);
    ExpiryStory story(5);
    for (const size_t i : {1, 3}) story.node(i).wall().jump(kHourMs);
    story.run_for(seconds(8) + milliseconds(270 * moment));
    story.node(0).pause();
    story.run_for(milliseconds(1000));
    story.node(1).wall().correct();
    story.run_for(milliseconds(150));
    story.node(0).wall().jump(kHourMs);
    story.node(0).resume();
    for (int tenths = 0; tenths < 60; ++tenths) {
      story.run_for(milliseconds(100));
      const auto own = story.call(0, node::TimeRequest{});
      const auto right = story.call(2, node::TimeRequest{});
      REQUIRE(std::get<node::IntegerReply>(*own).value <
              std::get<node::IntegerReply>(*right).value + kHourMs / 2);
    }
  }
}

TEST_CASE("expiry: members cannot leave if the wrong clocks would then be a majority") {
  ExpiryStory story(5);
  for (const size_t i : {0, 1}) story.node(i).wall().jump(kHourMs);
  story.run_for(seconds(8));
  const auto plan = [&](std::vector<std::string> leaves) {
    return std::get<node::TextReply>(
               *story.call(2, node::PlanRequest{{.leaves = std::move(leaves)}}))
        .text;
  };
  CHECK(plan({"n4", "n5"}).contains("\"refused\":\"the wrong clocks of"));
  CHECK(plan({"n1", "n5"}).contains("\"refused\":null"));
  story.node(1).stop();
  story.run_for(seconds(2));
  CHECK(plan({"n4", "n5"}).contains("the clocks of n1 are wrong, and those of n2 unknown"));
}

TEST_CASE(
    "expiry: a clock counts as wrong for a leave, although its daemon does not know the time") {
  for (const size_t planner : {0, 1}) {
    ExpiryStory story(2);
    story.run_for(seconds(12));
    story.node(0).pause();
    story.run_for(milliseconds(2100));
    story.node(0).wall().jump(kHourMs);
    story.node(0).resume();
    const auto plan = story.call(planner, node::PlanRequest{{.leaves = {"n2"}, .replication = 1}});
    const std::string text = std::get<node::TextReply>(*plan).text;
    CHECK_MESSAGE(text.contains("of n1"), text);
    CHECK_FALSE(text.contains("\"refused\":null"));
  }
}

TEST_CASE("expiry: clocks that go wrong after a plan was made keep it from being committed") {
  ExpiryStory story(5);
  const auto plan = story.call(2, node::PlanRequest{{.leaves = {"n4", "n5"}}});
  const std::string id = nlohmann::json::parse(std::get<node::TextReply>(*plan).text)["plan"];
  for (const size_t i : {0, 1}) story.node(i).wall().jump(kHourMs);
  const auto commit = story.call(2, node::CommitRequest{id});
  REQUIRE(std::holds_alternative<node::ErrorReply>(*commit));
  const std::string words = std::get<node::ErrorReply>(*commit).message;
  CHECK_MESSAGE(words.starts_with("the wrong clocks of n1, n2"), words);
}

TEST_CASE("expiry: a wide interval is enough to keep the last right clock from leaving") {
  ExpiryStory story(2);
  story.run_for(seconds(12));
  for (const size_t i : {0, 1}) story.crash(i);
  story.node(0).wall().jump(kHourMs);
  for (const size_t i : {0, 1}) story.start(i);
  story.run_for(seconds(8));
  const auto plan = story.call(0, node::PlanRequest{{.leaves = {"n2"}, .replication = 1}});
  const std::string text = std::get<node::TextReply>(*plan).text;
  CHECK(text.contains("\"refused\":\"the clocks of the members differ"));
  CHECK(text.contains("no majority has confirmed the time"));
}

TEST_CASE("expiry: the alarm of a clock that is ahead stays when right clocks stop") {
  ExpiryStory story(5);
  for (const size_t i : {3, 4}) story.node(i).wall().jump(kHourMs);
  story.run_for(seconds(8));
  for (const size_t i : {0, 1}) story.crash(i);
  story.run_for(seconds(40));
  const auto status = story.call(2, node::StatusRequest{});
  const std::string& text = std::get<node::TextReply>(*status).text;
  CHECK_MESSAGE(text.contains("n4, n5: this daemon's clock runs more than 10 s ahead"), text);
}

TEST_CASE("expiry: datagrams that come late are not taken for clocks that are behind") {
  for (const int growth_ms : {4000, 200}) {
    ExpiryStory story;
    constexpr int64_t kSkewMs = 700;
    story.node(0).wall().jump(kSkewMs);
    for (int second = 1; second <= 30; ++second) {
      const milliseconds delay(std::min(second * growth_ms, 4000));
      for (const size_t i : {1, 2}) story.network().clog(i, 0, delay);
      story.run_for(seconds(1));
      CHECK(std::abs(story.node(0).metrics().clock_ahead_ms - kSkewMs) <= 2000);
    }
  }
}

}  // namespace
}  // namespace torc::sim::wrong_clock_test

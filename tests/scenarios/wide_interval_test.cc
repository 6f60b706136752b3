// After a blackout the clocks of the members that start differ, so the interval of the time is
// wide.
#include <optional>
#include <string>
#include <utility>

#include "daemon/node/time/clock_alarms.h"
#include "tests/scenarios/expiry_story.h"

namespace torc::sim::wide_interval_test {
namespace {

using std::chrono::seconds;

// All members have stored the time, and have just crashed.
struct DarkStory : ExpiryStory {
  explicit DarkStory(size_t nodes) : ExpiryStory(nodes) {
    run_for(seconds(12));
    for (size_t i = 0; i < size(); ++i) crash(i);
  }
};

// Two hours later four members start, with clocks that are an hour behind and 3 s apart.
struct BehindStory : DarkStory {
  BehindStory() : DarkStory(4) {
    run_for(std::chrono::hours(2));
    for (size_t i = 0; i < size(); ++i) {
      node(i).wall().jump(3000 * static_cast<int64_t>(i) - kHourMs);
      start(i);
    }
    run_for(seconds(10));
  }
};

bool is_refused(const std::optional<node::Reply>& reply) {
  const auto* const error = std::get_if<node::ErrorReply>(&reply.value());
  return error != nullptr && error->code == node::ErrorReply::kUnavailable &&
         error->message.contains(node::kClocksDifferWords);
}

TEST_CASE("expiry: a member that hears no clock, and whose own jumps, still reads living keys") {
  for (const int64_t jump_ms : {int64_t{2000}, kHourMs, -kHourMs}) {
    CAPTURE(jump_ms);
    ExpiryStory story(3);
    story.run_for(seconds(5));
    story.set_for(0, "short", 25'000);
    story.set_for(0, "middle", kHourMs / 2);
    story.set_for(0, "long", 2 * kHourMs);
    story.network().config().datagram_loss = 1'000'000;
    story.run_for(seconds(1));
    story.node(1).wall().jump(jump_ms);
    story.run_for(seconds(40));
    CHECK(story.read(1, "long") == "v");
    CHECK(story.read(1, "short") != "v");
    CHECK(story.read(1, "middle") == "v");
    story.network().config().datagram_loss = 0;
    story.run_for(seconds(10));
    for (const size_t i : {0, 1}) CHECK(story.read(i, "middle") == "v");
  }
}

TEST_CASE("expiry: no lifetime begins while the clocks that are heard differ widely") {
  for (const auto& [off_ms, is_corrected] : {std::pair<int64_t, bool>(-28'000, false),
                                             {-28'000, true},
                                             {kHourMs, false},
                                             {kHourMs, true}}) {
    DarkStory story(3);
    story.node(1).wall().jump(off_ms);
    story.run_for(seconds(30));
    for (const size_t i : {0, 1}) story.start(i);
    story.run_for(seconds(7));
    for (const size_t i : {0, 1}) {
      const Instant began = story.now();
      CHECK(is_refused(story.call(i, put_request("k", "v", 20'000))));
      CHECK(is_refused(story.call(i, take_lock(0, 20'000))));
      CHECK(story.now() - began < seconds(1));
      CHECK(heard(story.call(i, put_request("plain", "v"))) == "OK");
      CHECK(heard(story.call(i, put_request("ends", "v", 0))) == "OK");
    }
    CHECK(story.node(0).metrics().service.contains("n1, n2 refuse new lifetimes"));
    const auto status = story.call(0, node::StatusRequest{});
    CHECK(std::get<node::TextReply>(*status).text.contains("no lifetime can begin"));

    is_corrected ? story.node(1).wall().correct() : story.start(2);
    story.run_for(seconds(10));
    story.set_for(0, "k", 20'000);
    story.run_for(seconds(18));
    CHECK(story.read(0, "k") == "v");
    story.run_for(seconds(4));
    CHECK(story.read(0, "k") == "(nothing)");
  }
}

TEST_CASE("expiry: a script that is refused a lifetime fails no command that runs with it") {
  DarkStory story(3);
  story.node(1).wall().jump(kHourMs);
  story.run_for(seconds(30));
  for (const size_t i : {0, 1}) story.start(i);
  story.run_for(seconds(7));
  for (const Words& keys : {Words{"a"}, Words{"b", "c"}}) {
    const std::string count = "redis.call('INCR', KEYS[1]) ";
    int refusals = 0;
    for (int i = 0; i < 9; ++i) {
      const std::string script = count + (i % 3 == 1 ? "redis.pcall('EXPIRE', KEYS[1], 20)" : "");
      story.submit(0, request_on(keys, {script_step(script, keys)}),
                   [&](const node::Reply* reply) { refusals += is_refused(*reply); });
    }
    story.run_for(seconds(5));
    CHECK(refusals == 3);
    CHECK(story.read(1, keys.front()) == "6");
  }
}

TEST_CASE("expiry: a member that starts with a wrong clock takes an interval of some seconds") {
  DarkStory story(3);
  story.node(1).wall().jump(-1500);
  for (const size_t i : {0, 1}) story.start(i);
  story.run_for(seconds(7));
  story.crash(1);
  story.node(1).wall().jump(-kHourMs);
  story.start(1);
  story.run_for(seconds(7));
  story.set_for(1, "k", 5000);
  story.run_for(seconds(4));
  CHECK(story.read(1, "k") == "v");
  story.run_for(seconds(4));
  CHECK(story.read(1, "k") == "(nothing)");
}

TEST_CASE("expiry: a key that has expired reads so, also while the interval is wide") {
  ExpiryStory story(3);
  story.set_for(0, "k", 2000);
  story.crash(1);
  story.run_for(seconds(8));
  REQUIRE(story.read(0, "k") == "(nothing)");
  for (const size_t i : {0, 2}) story.crash(i);
  story.node(1).wall().jump(-kHourMs);
  for (const size_t i : {0, 1}) story.start(i);
  story.run_for(seconds(7));
  for (const size_t i : {0, 1}) CHECK(story.read(i, "k") == "(nothing)");
}

TEST_CASE("expiry: a lock does not end early when one of two clocks was some seconds behind") {
  DarkStory story(3);
  story.node(1).wall().jump(-8000);
  story.run_for(seconds(9));
  for (const size_t i : {0, 1}) story.start(i);
  story.run_for(seconds(7));
  story.call(0, take_lock(0, 10'000));
  story.start(2);
  story.run_for(seconds(9));
  CHECK(story.read(0, "lock0") == "mine");
  story.call(0, take_lock(1, 1000));  // the time is known again
  story.run_for(seconds(2));
  for (const char* lock : {"lock0", "lock1"}) CHECK(story.read(0, lock) == "(nothing)");
}

TEST_CASE("expiry: after a pause of all, lifetimes begin at once, and by the right clocks") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    for (const size_t nodes : {3, 5, 7, 9}) {
      CAPTURE(seed);
      CAPTURE(nodes);
      ExpiryStory story(ClusterOptions{.seed = seed, .nodes = nodes});
      story.node(1).wall().jump(-8000);
      story.run_for(seconds(12));
      for (size_t i = 0; i < nodes; ++i) story.node(i).pause();
      story.run_for(seconds(12));
      for (size_t i = 0; i < nodes; ++i) story.node(i).resume();
      story.run_for(seconds(3));
      const Instant began = story.now();
      for (size_t i = 0; i < nodes; ++i) story.set_for(i, std::to_string(i), 10'000);
      CHECK(story.now() - began < seconds(1));
      story.run_for(seconds(8));
      for (size_t i = 0; i < nodes; ++i) CHECK(story.read(0, std::to_string(i)) == "v");
    }
  }
}

TEST_CASE("expiry: no member leaves while it is unknown which clock is right") {
  DarkStory story(2);
  story.run_for(seconds(40));
  story.node(1).wall().jump(-45'000);
  for (const size_t i : {0, 1}) story.start(i);
  story.run_for(seconds(8));
  for (const size_t i : {0, 1}) {
    const auto plan = story.call(i, node::PlanRequest{{.leaves = {"n1"}, .replication = 1}});
    CHECK(std::get<node::TextReply>(*plan).text.contains("\"refused\":\"the clocks"));
  }
}

TEST_CASE("expiry: lifetimes begin again when one wrong clock is corrected, and one stopped") {
  DarkStory story(4);
  story.node(1).wall().jump(3000);
  for (const size_t i : {2, 3}) story.node(i).wall().jump(kHourMs);
  for (size_t i = 0; i < 4; ++i) story.start(i);
  story.run_for(seconds(10));
  REQUIRE(is_refused(story.call(0, put_request("k", "v", 20'000))));
  story.crash(3);
  story.node(2).wall().correct();
  story.run_for(seconds(20));
  for (size_t i = 0; i < 3; ++i) story.set_for(i, "k", 20'000);
}

TEST_CASE("expiry: the time follows a majority of corrected clocks, though a member has stopped") {
  BehindStory story;
  story.crash(3);
  for (size_t i = 0; i < 4; ++i) story.node(i).wall().correct();
  story.node(2).wall().jump(2000);
  story.run_for(seconds(30));
  story.set_for(0, "k", 600'000);
  story.start(3);
  story.run_for(seconds(30));
  story.check_all("k", "v");
}

// After a blackout only n1 and n2 start, with their clocks so far ahead.
struct PairStory : DarkStory {
  PairStory(int64_t first_ms, int64_t second_ms) : DarkStory(3) {
    node(0).wall().jump(first_ms);
    node(1).wall().jump(second_ms);
    for (const size_t i : {0, 1}) start(i);
    run_for(seconds(10));
  }
};

TEST_CASE("expiry: one clock does not bring back a time that both have taken back") {
  PairStory story(kHourMs, kHourMs + 3000);
  for (const size_t i : {0, 1}) story.node(i).wall().jump(-kHourMs);
  story.run_for(seconds(20));
  story.set_for(0, "k", 600'000);
  story.node(1).wall().jump(kHourMs);
  story.run_for(seconds(10));
  CHECK(story.read(0, "k") == "v");
}

}  // namespace
}  // namespace torc::sim::wide_interval_test

// A member that has started, and hears no other clock.
#include <string>
#include <variant>

#include "tests/scenarios/expiry_story.h"

namespace torc::sim::without_time_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

void restart_deaf(Story& story, size_t i) {
  story.crash(i);
  for (size_t from = 0; from < story.size(); ++from)
    story.network().config().without_datagrams.emplace_back(from, i);
  story.start(i);
}

TEST_CASE("without time: the only owner's own clock does not keep an expired key alive") {
  ExpiryStory story(ClusterOptions{.nodes = 3, .replication = 1});
  const std::string key = story.key_of("n1");
  story.node(0).wall().jump(-kHourMs);
  story.run_for(seconds(5));
  story.set_for(1, key, 2000);
  restart_deaf(story, 0);
  story.run_for(seconds(3));
  SUBCASE("through itself") {
    CHECK(refused(story.read(0, key)));
  }
  SUBCASE("through a daemon that knows the time") {
    CHECK(story.read(1, key) == "(nothing)");
  }
  story.network().config().without_datagrams.clear();
  story.run_for(seconds(5));
  story.check_all(key, "(nothing)");
}

TEST_CASE("without time: a key is alive if a second clock agrees with that of its only owner") {
  ExpiryStory story(ClusterOptions{.nodes = 3, .replication = 1});
  const std::string key = story.key_of("n1");
  story.set_for(1, key, kHourMs);
  restart_deaf(story, 0);
  story.run_for(seconds(20));
  CHECK(story.read(1, key) == "v");
}

TEST_CASE("without time: one owner that lacks it fails no command of another daemon") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    ExpiryStory story(ClusterOptions{.seed = seed, .nodes = 3});
    restart_deaf(story, 0);
    story.run_for(seconds(5));
    constexpr int kLocks = 200;
    int taken = 0;
    for (int lock = 0; lock < kLocks; ++lock) {
      story.submit(1, call_request({"PSETEX", "lock" + std::to_string(lock), "1000", "mine"}),
                   [&](const node::Reply* reply) {
                     taken += std::holds_alternative<node::StepsReply>(*reply);
                   });
      story.run_for(milliseconds(50));
    }
    story.run_for(seconds(5));
    CHECK(taken == kLocks);
  }
}

}  // namespace
}  // namespace torc::sim::without_time_test

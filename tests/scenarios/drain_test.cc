// Daemons that get SIGTERM, or end otherwise as planned, while clients count or take jobs.
#include <algorithm>
#include <string>
#include <vector>

#include "daemon/node/operators/drain.h"
#include "tests/scenarios/move_story.h"
#include "tests/scenarios/step_requests.h"

namespace torc::sim::drain_test {
namespace {

using node::Drain;
using std::chrono::milliseconds;
using std::chrono::seconds;

struct DrainStory : Story {
  explicit DrainStory(uint64_t seed = 1) : Story(3, seed) {
    form();
    key = key_of("n1");
  }

  void increment(size_t i) {
    submit(i, incr_request(key), [this, i, asked = now()](const node::Reply* reply) {
      if (reply == nullptr) return;
      ++(std::holds_alternative<node::StepsReply>(*reply) ? counted : errors);
      slowest = std::max(slowest, now() - asked);
      if (goes_on) queue().after(Duration(0), [this, i] { increment(i); });
    });
  }
  void count_at_all() {
    for (size_t client = 0; client < 12; ++client) increment(client % 3);
    run_for(milliseconds(500));
    slowest = {};
  }
  bool all_stop_within(Duration time) {
    return run_until(
        [this] { return !node(0).running() && !node(1).running() && !node(2).running(); }, time);
  }
  std::string info(size_t i) {
    return std::get<node::TextReply>(*call(i, node::InfoRequest{.sections = {"persistence"}})).text;
  }

  std::string key;
  bool goes_on = true;
  int counted = 0;
  int errors = 0;
  Duration slowest{};
};

TEST_CASE("drain: a daemon answers its clients, and those of others notice nothing") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    DrainStory story(seed);
    story.count_at_all();
    story.node(0).drain();
    CHECK(story.node(0).metrics().unready == "the daemon is stopping");
    CHECK(story.run_until([&] { return !story.node(0).running(); }, seconds(1)));
    const int before = story.counted;
    story.run_for(milliseconds(500));
    story.goes_on = false;
    story.run_for(milliseconds(500));
    CHECK(story.counted > before);
    CHECK(story.errors == 0);
    CHECK(story.slowest < milliseconds(250));  // nothing has waited to be sent again
    CHECK(story.read(1, story.key) == std::to_string(story.counted));
  }
}

TEST_CASE("hot key: daemons that race for it do not keep refusing each other") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    DrainStory story(seed);
    story.count_at_all();
    story.run_for(seconds(3));
    story.goes_on = false;
    story.run_for(seconds(6));
    CHECK(story.errors == 0);
    CHECK(story.slowest < milliseconds(250));
  }
}

TEST_CASE("drain: an idle daemon stops at once") {
  DrainStory story;
  story.run_for(seconds(1));
  story.node(0).drain();
  CHECK_FALSE(story.node(0).running());
}

TEST_CASE("drain: daemons that stop at the same moment serve each other to the end") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    DrainStory story(seed);
    story.count_at_all();
    for (size_t i = 0; i < 3; ++i) story.node(i).drain();
    CHECK(story.all_stop_within(Drain::kOthersMax));
    CHECK(story.errors == 0);
    story.goes_on = false;
    story.start_all();
    story.settle();
    CHECK(story.read(1, story.key) == std::to_string(story.counted));
  }
}

TEST_CASE("drain: it does not wait for the answers of owners that have left") {
  DrainStory story;
  story.run_for(seconds(1));
  story.submit(0, put_request("k", "v"), [](const node::Reply*) {});
  story.run_for(Duration(1));
  for (size_t i = 0; i < 3; ++i) story.node(i).drain();
  REQUIRE(story.node(0).running());
  CHECK(story.all_stop_within(Drain::kWithoutMajorityMax + milliseconds(100)));
}

TEST_CASE("drain: it waits for silent owners, but not for ever") {
  DrainStory story;
  story.goes_on = false;
  story.node(1).pause();
  story.node(2).pause();
  story.increment(0);
  story.run_for(milliseconds(1));
  story.node(0).drain();
  story.run_for(seconds(2));
  CHECK(story.node(0).running());
  SUBCASE("they answer") {
    story.node(1).resume();
    CHECK(story.run_until([&] { return !story.node(0).running(); }, seconds(1)));
    CHECK(story.counted == 1);
  }
  SUBCASE("they do not") {
    story.run_for(Drain::kDrainMax - seconds(2) + milliseconds(2));
    CHECK_FALSE(story.node(0).running());
  }
}

// Producers and workers that block, all at one daemon, until it closes their connections.
struct QueueStory : MoveStory {
  static constexpr uint32_t kQueues = 8;
  using MoveStory::MoveStory;

  static std::string queue_of(uint32_t client) { return "q" + std::to_string(client % kQueues); }
  void work(size_t i, uint32_t client) {
    const std::string name = queue_of(client);
    const bool is_producer = client < kQueues;
    const auto sink = [=, this](const node::Reply* reply) {
      if (reply == nullptr) return;
      errors += std::holds_alternative<node::ErrorReply>(*reply);
      if (std::holds_alternative<node::StepsReply>(*reply)) ++(is_producer ? pushed : popped);
      queue().after(Duration(0), [=, this] {
        if (node(i).running() && node(i).metrics().ready) work(i, client);
      });
    };
    submit(i,
           is_producer ? node::Request(call_request({"LPUSH", name, "job"}))
                       : blocking_request({"BRPOP", name, "0"}, {name}, 600'000),
           sink, client + 1);
  }
  void work_at(size_t i) {
    for (uint32_t client = 0; client < 3 * kQueues; ++client) work(i, client);
    REQUIRE(run_until([this] { return popped > 20; }, seconds(10)));
  }
  void check_jobs() {
    int left = 0;
    for (uint32_t client = 0; client < kQueues; ++client)
      left += std::stoi(heard_of(call(0, call_request({"LLEN", queue_of(client)}))));
    CHECK(errors == 0);
    CHECK(popped + left == pushed);
    CHECK_MESSAGE(verdict().clean(), verdict().message());
  }

  int pushed = 0;
  int popped = 0;
  int errors = 0;
};

TEST_CASE("drain: a member that leaves answers its clients, and loses no job") {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    QueueStory story(ClusterOptions{.seed = seed, .nodes = 4, .dataless = seed % 2});
    story.begin(4, 0);
    story.may_be_removed(3);
    story.work_at(3);
    story.change(seed == 4 ? 3 : 0, {.leaves = {"n4"}});  // also at the daemon itself
    REQUIRE(story.run_until([&] { return story.is_gone(3); }, seconds(60)));
    story.check_jobs();
  }
}

TEST_CASE("drain: so does a newcomer whose join is aborted") {
  QueueStory story(4);
  story.begin(3, 0);
  story.pause_moves(0, true);
  story.may_be_removed(3);
  story.start(3);
  REQUIRE(story.run_until([&] { return story.node(3).metrics().ready; }, seconds(20)));
  story.work_at(3);
  REQUIRE(std::holds_alternative<node::TextReply>(*story.call(0, node::AbortRequest{})));
  REQUIRE(story.run_until([&] { return story.is_gone(3); }, seconds(10)));
  story.check_jobs();
}

TEST_CASE("drain: so does a member that gives up its damaged store") {
  QueueStory story(3);
  story.begin(3, 1);
  story.run_for(seconds(1));
  story.work_at(2);
  story.spoil(2, story.newest_view()->partition_of("k0"), "k0");
  story.submit(2, get_request("k0"), [](const node::Reply*) {});
  REQUIRE(story.run_until([&] { return story.repairs() == 1; }, seconds(60)));
  story.check_jobs();
}

TEST_CASE("status: INFO says loading from a start until the daemon is ready") {
  DrainStory story;
  CHECK(story.info(0).contains("\nloading:0\r"));
  story.node(0).stop();
  story.isolate(0);
  story.start(0);
  CHECK(story.info(0).contains("\nloading:1\r"));
  story.run_for(seconds(1));
  REQUIRE_FALSE(story.node(0).metrics().ready);
  CHECK(std::get<node::TextReply>(*story.call(0, node::InfoRequest{})).text.contains("loading:1"));
  story.heal_network();
  story.settle();
  CHECK(story.info(0).contains("\nloading:0\r"));
}

}  // namespace
}  // namespace torc::sim::drain_test

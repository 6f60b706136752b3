// Small requests in batches, hot keys, and a member that stalls.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/scenarios/step_requests.h"

namespace torc::sim::batch_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct BatchStory : Story {
  explicit BatchStory(ClusterOptions options = {}) : Story(std::move(options)) {
    form();
    run_for(seconds(5));  // the clocks are compared
    REQUIRE(set(0, "k", "v") == "OK");
    run_for(milliseconds(100));
  }
  // All arrive at node 0 in one turn.
  std::vector<std::string> together(const std::vector<node::Request>& requests) {
    std::vector<std::string> answers(requests.size());
    for (size_t i = 0; i < requests.size(); ++i)
      submit(0, requests[i],
             [&answers, i](const node::Reply* reply) { answers[i] = heard(*reply); });
    REQUIRE(run_until([&] { return std::ranges::count(answers, "") == 0; }, seconds(6)));
    return answers;
  }
  uint64_t total(uint64_t node::NodeMetrics::* counter) {
    uint64_t sum = 0;
    for (size_t i = 0; i < size(); ++i) sum += node(i).metrics().*counter;
    return sum;
  }
  Duration time_of(size_t i, node::Request request) {
    const Instant began = now();
    Instant ended = kNever;
    submit(i, std::move(request), [&](const node::Reply* reply) {
      CHECK_FALSE(std::holds_alternative<node::ErrorReply>(*reply));
      ended = now();
    });
    REQUIRE(run_until([&] { return ended != kNever; }, seconds(6)));
    return ended - began;
  }
  bool status_has(size_t i, std::string_view words) {
    return std::get<node::TextReply>(*call(i, node::StatusRequest{})).text.contains(words);
  }
};

TEST_CASE("batches: a read asks a majority, this daemon among them, and a write stores at all") {
  BatchStory story;
  std::vector<node::Request> puts, gets;
  std::vector<std::string> values;
  for (int i = 0; i < 300; ++i) {
    puts.push_back(put_request(std::to_string(i), values.emplace_back("v" + std::to_string(i))));
    gets.push_back(get_request(std::to_string(i)));
  }
  const uint64_t merges = story.total(&node::NodeMetrics::replica_merges);
  CHECK(story.together(puts) == std::vector<std::string>(300, "OK"));
  story.run_for(milliseconds(100));
  CHECK(story.total(&node::NodeMetrics::replica_merges) == merges + 900);
  const node::NodeMetrics before = story.node(0).metrics();
  const uint64_t reads = story.total(&node::NodeMetrics::replica_reads);
  const uint64_t sent = story.network().figures().sent;
  CHECK(story.together(gets) == values);
  CHECK(story.network().figures().sent < sent + 30);
  CHECK(story.node(0).metrics().replica_reads == before.replica_reads + 300);
  // The first read knows no round trip yet, and may ask the third.
  for (int i = 0; i < 20; ++i) story.together(gets);
  CHECK(story.total(&node::NodeMetrics::replica_reads) < reads + 21 * 300 * 5 / 2);
}

TEST_CASE("batches: the writes that wait for one key store one record") {
  BatchStory story;
  std::vector<node::Request> puts;
  for (int i = 1; i <= 50; ++i) puts.push_back(put_request("k", std::to_string(i)));
  const uint64_t merges = story.total(&node::NodeMetrics::replica_merges);
  CHECK(story.together(puts) == std::vector<std::string>(50, "OK"));
  story.run_for(milliseconds(100));
  // The first may have gone ahead.
  CHECK(story.total(&node::NodeMetrics::replica_merges) <= merges + 2 * 3);
  CHECK(story.together({50, get_request("k")}) == std::vector<std::string>(50, "50"));
}

TEST_CASE("batches: a read does not share the answer of one that was sent before it began") {
  BatchStory story;
  for (const size_t other : {1, 2}) story.network().clog(other, 0, milliseconds(100));
  story.submit(0, get_request("k"), [](const node::Reply*) {});
  story.run_for(milliseconds(10));
  REQUIRE(story.set(1, "k", "new") == "OK");
  CHECK(story.read(0, "k") == "new");
}

TEST_CASE("batches: a silent owner costs a read some milliseconds, and is then asked last") {
  for (const size_t silent : {1, 2}) {
    BatchStory story;
    for (int i = 0; i < 20; ++i) story.read(0, "k");
    const uint64_t reads = story.node(silent).metrics().replica_reads;
    story.node(silent).pause();
    for (int i = 0; i < 20; ++i) CHECK(story.time_of(0, get_request("k")) < milliseconds(30));
    story.node(silent).resume();
    story.run_for(milliseconds(10));
    CHECK(story.node(silent).metrics().replica_reads < reads + 5);
  }
}

TEST_CASE("batches: a key whose owners differ is stored again, and the others are only read") {
  constexpr std::chrono::hours kNoRepair(1);
  BatchStory story({.repair = {.pass_interval = kNoRepair, .pass_delay = kNoRepair}});
  story.isolate(0);
  REQUIRE(story.set(1, "missed", "v") == "OK");
  story.crash(1);  // with its hint
  story.crash(2);
  story.heal_network();
  story.start(2);
  REQUIRE(story.run_until([&] { return story.read(0, "k") == "v"; }, seconds(3)));
  story.run_for(Cluster::kRequestTimeout);  // until then, reads doubt the one that has restarted
  const node::NodeMetrics before = story.node(0).metrics();
  CHECK(story.together({get_request("missed"), get_request("k")}) ==
        std::vector<std::string>(2, "v"));
  CHECK(story.node(0).metrics().read_repairs == before.read_repairs + 1);
}

TEST_CASE("stalls: a member that is stopped for 300 ms of each 400 is named, and not waited for") {
  BatchStory story;
  const node::StepsRequest add = incr_request(story.key_of("n3"));
  const auto stall_for = [&](int periods) {
    for (int i = 0; i < periods; ++i) {
      story.queue().after(milliseconds(400 * i), [&] { story.node(2).pause(); });
      story.queue().after(milliseconds(400 * i + 300), [&] { story.node(2).resume(); });
    }
  };
  const auto longest_of = [&](int commands) {
    Duration longest{};
    for (int i = 0; i < commands; ++i) {
      longest = std::max(longest, story.time_of(i % 2, add));
      story.run_for(milliseconds(37));
    }
    return longest;
  };
  stall_for(60);
  CHECK(longest_of(5) < milliseconds(80));
  story.run_for(seconds(5));
  CHECK(longest_of(100) < milliseconds(80));
  CHECK(story.status_has(0, "member_stalling"));
  story.run_for(seconds(90));
  CHECK_FALSE(story.status_has(0, "member_stalling"));
  story.settle();
}

}  // namespace
}  // namespace torc::sim::batch_test

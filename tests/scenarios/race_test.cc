// Commands that race for one key, without faults.
#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "tests/scenarios/causal_story.h"
#include "tests/scenarios/write_story.h"
#include "tests/sim/calls.h"

namespace torc::sim::race_test {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

using Replies = std::vector<node::Reply>;

// Of the request, or of its step.
bool is_error(const node::Reply& reply) {
  const auto* const done = std::get_if<node::StepsReply>(&reply);
  return done != nullptr ? !done->outcome.steps(0).error().empty()
                         : std::holds_alternative<node::ErrorReply>(reply);
}

struct RaceStory : CausalStory {
  explicit RaceStory(size_t nodes = 3) : CausalStory(ClusterOptions{.nodes = nodes}) {
    run_for(seconds(10));
  }

  size_t any(size_t count) {
    return static_cast<size_t>(chance.range(0, static_cast<int64_t>(count) - 1));
  }
  // One link gets another delay, of a few milliseconds at most, and a little time passes.
  void jitter() {
    const size_t from = any(size());
    network().clog(from, (from + 1 + any(size() - 1)) % size(), microseconds(any(6000)));
    run_for(microseconds(any(2000)));
  }
  // Sends the requests at about the same time, to any daemons.
  Replies race(const std::vector<node::Request>& requests) {
    Replies replies(requests.size());
    size_t answered = 0;
    for (size_t i = 0; i < requests.size(); ++i) {
      queue().after(microseconds(any(3000)), [&, i, asked = any(size())] {
        submit(asked, requests[i], [&, i](const node::Reply* reply) {
          replies[i] = *reply;
          ++answered;
        });
      });
    }
    while (answered < requests.size() && verdict().clean()) jitter();
    REQUIRE(answered == requests.size());
    return replies;
  }

  Random chance{1};
};

TEST_CASE("races: of several DELs of one key exactly one gets 1") {
  for (const size_t nodes : {3, 5}) {
    RaceStory story(nodes);
    for (int k = 0; k < 200; ++k) {
      CAPTURE(k);
      const std::string key = std::to_string(k % 50);
      REQUIRE(story.set(story.any(nodes), key, "v") == "OK");
      int counted = 0;
      for (const node::Reply& reply : story.race({6, delete_request(key)})) {
        REQUIRE(heard(reply) == "OK");
        counted += std::get<node::PutReply>(reply).existed;
      }
      CHECK(counted == 1);
    }
  }
}

TEST_CASE("races: no command fails, however SET, DEL, INCR and EXPIRE contend for one key") {
  const std::vector<node::Request> requests{put_request("k", "1"),   put_request("k", "1", 5),
                                            delete_request("k"),     incr_request("k"),
                                            pexpire_request("k", 5), get_request("k")};
  for (const size_t nodes : {3, 5}) {
    // Each mix of the commands in turn, with two clients at each daemon that never pause.
    RaceStory story(nodes);
    for (unsigned mix = 1; mix < 1u << requests.size(); ++mix) {
      CAPTURE(nodes);
      CAPTURE(mix);
      const Instant end = story.now() + milliseconds(200);
      size_t running = 2 * nodes;
      Duration longest{};
      std::function<void(size_t)> go_on = [&](size_t i) {
        size_t kind = story.any(requests.size());
        while ((mix >> kind & 1) == 0) kind = story.any(requests.size());
        story.submit(i, requests[kind], [&, i, began = story.now()](const node::Reply* reply) {
          if (const auto* const error = std::get_if<node::ErrorReply>(reply))
            FAIL_CHECK(error->message);
          longest = std::max(longest, story.now() - began);
          story.queue().after({}, [&, i] { story.now() < end ? go_on(i) : void(--running); });
        });
      };
      for (size_t client = 0; client < 2 * nodes; ++client) go_on(client % nodes);
      while (running > 0 && story.verdict().clean()) story.jitter();
      REQUIRE(running == 0);
      CHECK(longest / milliseconds(1) < 1000);
    }
  }
}

TEST_CASE("races: of causal and ordinary writes one kind gets WRONGTYPE, and the other is kept") {
  RaceStory story;
  int causal_wins = 0;
  for (int k = 0; k < 600; ++k) {
    CAPTURE(k);
    const std::string key = std::to_string(k);
    const node::Request causal = CausalStory::putv(key, "v", "");
    const bool counts = k % 2 == 0;
    const node::Request ordinary = counts ? incr_request(key) : put_request(key, "2");
    std::vector<node::Request> requests{causal, causal, ordinary, ordinary};
    requests.insert(requests.end(), k % 4, node::RecordRequest{key, {}, node::ValueKind::kCausal});
    const Replies replies = story.race(requests);
    const bool is_causal = !is_wrong_type(replies[0]);
    for (size_t i = 0; i < 4; ++i) {
      const bool wins = is_causal == (i < 2);
      CHECK_MESSAGE(wins != is_error(replies[i]), heard_of(replies[i]));
      CHECK(wins != is_wrong_type(replies[i]));
    }
    if (is_causal) {
      CHECK(story.getv(k % 3, key).values == Values{"v", "v"});
      CHECK(is_wrong_type(story.put(k % 3, key, "plain")));
    } else {
      CHECK(story.read(k % 3, key) == "2");
    }
    causal_wins += is_causal;
  }
  CHECK(causal_wins > 50);
  CHECK(causal_wins < 550);
}

TEST_CASE("races: the end of a value does not end the one that an INCR has put in its place") {
  RaceStory story;
  int afterwards = 0;
  for (int k = 0; k < 300; ++k) {
    CAPTURE(k);
    const std::string key = std::to_string(k);
    REQUIRE(story.set(0, key, "5") == "OK");
    const Replies replies = story.race({pexpire_request(key, -1), incr_request(key)});
    const bool is_afterwards = heard_of(replies[1]) == "1";
    CHECK(story.read(0, key) == (is_afterwards ? "1" : "(nothing)"));
    afterwards += is_afterwards;
  }
  CHECK(afterwards > 30);
}

// Work on another thread takes as long as a read of the simulated disk.
TEST_CASE("races: a script without a conflict runs once, however long it takes") {
  constexpr size_t kX = WriteStory::kX;
  const std::string script = "for i = 1, 500000 do end return redis.call('INCR', KEYS[1])";
  WriteStory story;
  Words keys{"k"};
  bool others_wait = false;
  SUBCASE("on one key") {}
  SUBCASE("while other commands wait for its key") {
    others_wait = true;
  }
  SUBCASE("on two keys") {
    keys.emplace_back("other");
  }
  Disk& disk = story.node(kX).disk();
  disk.config().read_min = disk.config().read_max = milliseconds(1500);
  const Instant began = story.now();
  const auto scripted = story.begin(kX, request_on(keys, {script_step(script, keys)}));
  story.run_for(milliseconds(100));
  if (others_wait) CHECK(story.run(WriteStory::kY, incr_request("k")) == "2");
  CHECK_FALSE(refused(story.await(scripted)));
  const int64_t ms = (story.now() - began) / milliseconds(1);
  CHECK(ms >= 1500);
  CHECK(ms < 2000);
  CHECK(story.read(WriteStory::kZ, "k") == (others_wait ? "2" : "1"));
}

TEST_CASE("races: commands on large values do not wait for slow scripts") {
  constexpr size_t kX = WriteStory::kX;
  WriteStory story;
  const std::string large(400'000, 'v');
  story.prepare("string", large);
  story.call(kX, request_on({"hash"}, {call_step({"HSET", "hash", "field", large})}));
  story.node(kX).disk().config().script_time = std::chrono::seconds(3);
  const auto slow = story.begin(kX, request_on({"k"}, {script_step("while true do end", {"k"})}));
  for (const Words& words : {Words{"EXPIRE", "string", "100"}, Words{"HSET", "hash", "a", "1"}}) {
    const auto reply = story.call(kX, request_on({words[1]}, {call_step(words)}));
    CHECK(std::get<node::StepsReply>(*reply).outcome.steps(0).value() == ":1\r\n");
  }
  CHECK(slow->empty());
}

TEST_CASE("races: a read that writes the end of a value does not undo a write at level one") {
  constexpr size_t kC = WriteStory::kC;
  WriteStory story;
  story.prepare("k", "old", 100);
  story.isolate(kC);
  story.run_for(milliseconds(200));
  node::Request weak = put_request("k", "new");
  std::get<node::PutRequest>(weak).level = {node::Level::kOne};
  REQUIRE(story.run(kC, weak) == "OK");
  story.run_for(milliseconds(200));
  REQUIRE(story.read(WriteStory::kX, "k") == "(nothing)");
  story.heal_network();
  story.run_for(std::chrono::seconds(1));
  story.call(WriteStory::kA, node::RepairRequest{story.newest_view()->partition_of("k")});
  story.run_for(std::chrono::seconds(10));
  CHECK(story.read(WriteStory::kX, "k") == "new");
}

TEST_CASE("races: a command that runs out of time does not take later ones with it") {
  constexpr size_t kX = WriteStory::kX;
  WriteStory story;
  story.delay_all(kX, {WriteStory::kA, WriteStory::kB, WriteStory::kC});
  const auto first = story.begin(kX, incr_request("k"));
  story.run_for(milliseconds(4500));
  const auto second = story.begin(kX, incr_request("k"));
  story.let_pass(kX);
  story.delay_stores(kX, {WriteStory::kA, WriteStory::kB, WriteStory::kC});
  CHECK(story.await(first).starts_with("TIMEOUT"));
  CHECK(story.finish(kX, second) == "2");
}

TEST_CASE("races: a read that goes on behind later writes keeps its deadline") {
  constexpr size_t kX = WriteStory::kX;
  WriteStory story;
  story.leave_with(WriteStory::kA, WriteStory::kY, incr_request("k"));
  story.crash(WriteStory::kC);
  story.delay_all(kX, {WriteStory::kA, WriteStory::kB});
  const auto read = story.begin(kX, node::RecordRequest{"k", {}});
  story.run_for(Cluster::kRequestTimeout - milliseconds(100));
  story.let_pass(kX);
  story.delay_stores(kX, {WriteStory::kA, WriteStory::kB});
  story.begin(kX, incr_request("k"));
  story.run_for(milliseconds(90));
  CHECK(read->empty());
  story.run_for(milliseconds(20));
  CHECK(refused(*read));
}

}  // namespace
}  // namespace torc::sim::race_test

// Transactions that are large, or many.
#include <doctest/doctest.h>

#include <set>
#include <string>

#include "tests/scenarios/story.h"
#include "tests/sim/calls.h"

namespace torc::sim::large_transaction_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct LargeStory : Story {
  LargeStory() : Story(ClusterOptions{.nodes = 3}) { form(); }

  int64_t keys_at(size_t i) {
    return std::get<node::IntegerReply>(*call(i, node::SizeRequest{})).value;
  }
};

node::Request set_all(const Words& keys, const std::string& value) {
  Words words{"MSET"};
  for (const std::string& key : keys) words.insert(words.end(), {key, value});
  return request_on(keys, {call_step(words)});
}

bool is_served(const node::Reply* reply) {
  return reply != nullptr && std::holds_alternative<node::StepsReply>(*reply);
}

TEST_CASE("large transactions: large values are whole wherever the coordinator dies") {
  const std::string large(3 << 20, 'n');
  size_t happened = 0;
  size_t tried = 0;
  for (uint64_t merges = 0; happened < 3; merges += 2, ++tried) {
    LargeStory story;
    REQUIRE(story.set(1, "a", "old") == "OK");
    bool is_answered = false;
    const uint64_t before = story.node(1).metrics().replica_merges;
    story.submit(0, set_all({"a", "b"}, large), [&](const node::Reply*) { is_answered = true; });
    while (!is_answered && story.node(1).metrics().replica_merges < before + merges)
      story.run_for(std::chrono::microseconds(200));
    story.crash(0);
    story.run_for(seconds(tried % 2 == 0 ? 1 : 40));  // a reader finishes it, or the collector
    const bool has_happened = story.read(1, "a") == large;
    CHECK((story.read(2, "b") == large) == has_happened);
    happened += has_happened ? 1 : 0;
  }
  CHECK(tried > happened);
}

TEST_CASE("large transactions: those that wait for the same keys share their writes") {
  LargeStory story;
  const uint64_t before = story.node(1).metrics().replica_merges;
  std::set<std::string> sums;
  for (int i = 0; i < 50; ++i) {
    story.submit(0, request_on({"a", "b"}, {call_step({"INCR", "a"}), call_step({"DECR", "b"})}),
                 [&](const node::Reply* reply) {
                   REQUIRE(is_served(reply));
                   sums.insert(std::get<node::StepsReply>(*reply).outcome.steps(0).value());
                 });
  }
  story.run_for(seconds(1));
  CHECK(sums.size() == 50);
  CHECK(story.read(2, "b") == "-50");
  CHECK(story.node(1).metrics().replica_merges - before < 20);
}

TEST_CASE("large transactions: one that fails takes none of those with it that wait beside it") {
  LargeStory story;
  story.call(0, node::CausalPutRequest{"causal", {"v"}, ""});
  std::optional<bool> first;
  std::optional<bool> second;
  story.submit(0, set_all({"a", "causal"}, "1"), [&](const node::Reply* reply) {
    first = std::get<node::StepsReply>(*reply).outcome.steps(0).error().empty();
  });
  story.submit(0, set_all({"a", "b"}, "2"), [&](auto* reply) { second = is_served(reply); });
  story.run_for(seconds(1));
  CHECK(first == false);
  CHECK(second == true);
  CHECK(story.read(1, "a") == "2");
}

TEST_CASE("large transactions: one that aborts undoes its own writes, and no others") {
  LargeStory story;
  for (const Words& keys : {Words{"a"}, Words{"b", "c"}}) {
    const pb::Step count =
        script_step("for _, key in ipairs(KEYS) do redis.call('INCR', key) end", keys);
    for (int i = 0; i < 9; ++i) {
      const bool aborts = i % 3 == 1;
      const pb::Step last = script_step(aborts ? "redis.pcall('FLUSHDB')" : "return 1");
      story.submit(0, request_on(keys, {count, last}), [aborts](const node::Reply* reply) {
        REQUIRE(is_served(reply));
        CHECK(std::get<node::StepsReply>(*reply).outcome.steps(0).aborts() == aborts);
      });
    }
    story.run_for(seconds(1));
    for (const std::string& key : keys) CHECK(story.read(1, key) == "6");
  }
}

TEST_CASE("large transactions: they take turns in little memory, and one beyond it is refused") {
  Story story(ClusterOptions{.nodes = 3, .transaction_keys_max = 3000});
  story.form();
  const auto keys = [](const char* prefix, int count) {
    Words names;
    for (int i = 0; i < count; ++i) names.push_back(prefix + std::to_string(i));
    return names;
  };
  size_t served = 0;
  for (const char* const prefix : {"a", "b", "c"})
    story.submit(0, set_all(keys(prefix, 2000), "v"),
                 [&](auto* reply) { served += is_served(reply); });
  story.run_for(seconds(3));
  CHECK(served == 3);
  const auto refusal = std::get<node::ErrorReply>(*story.call(0, set_all(keys("d", 3001), "v")));
  CHECK(refusal.code == node::ErrorReply::kTooBig);
  CHECK(refusal.message.contains("--memory"));
  CHECK(story.read(1, "d0") == "(nothing)");
}

TEST_CASE("large transactions: commands on their keys wait as long as they run") {
  LargeStory story;
  Words keys;
  for (int i = 0; i < 30'000; ++i) keys.push_back("k" + std::to_string(i));
  // So it takes longer than a request may.
  for (size_t i = 0; i < story.size(); ++i)
    story.node(i).disk().config().sync_min = story.node(i).disk().config().sync_max =
        milliseconds(100);
  story.more_time = seconds(30);
  const Instant began = story.now();
  std::optional<bool> is_done;
  story.submit(0, set_all(keys, "1"), [&](auto* reply) { is_done = is_served(reply); });
  story.run_for(milliseconds(200));
  std::vector<bool> served;
  for (size_t n = 0; n < 12; ++n) {
    story.submit(n % 3, n % 2 == 0 ? call_request({"INCR", "k9999"}) : set_all({"k9998", "x"}, "2"),
                 [&](auto* reply) { served.push_back(is_served(reply)); });
    story.run_for(milliseconds(10));
  }
  // It waits only for one that waits.
  story.submit(0, set_all({"x", "y"}, "3"),
               [&](auto* reply) { served.push_back(is_served(reply)); });
  REQUIRE(story.run_until([&] { return served.size() == 13; }, seconds(30)));
  CHECK(story.now() - began > Cluster::kRequestTimeout);
  CHECK(is_done == true);
  CHECK(served == std::vector(13, true));
  CHECK(story.read(1, "k9999") == "7");
}

TEST_CASE("large transactions: the decision has more time than that of a small one") {
  LargeStory story;
  story.crash(2);
  story.run_for(seconds(1));
  Words keys;
  for (int i = 0; i < 30'000; ++i) keys.push_back("k" + std::to_string(i));
  // So the intents use up the time that it has for its keys.
  DiskConfig& disk = story.node(1).disk().config();
  disk.sync_min = disk.sync_max = milliseconds(250);
  disk.outliers = 0;
  story.more_time = seconds(60);
  const uint64_t intents = story.node(0).metrics().replica_merges + keys.size();
  std::optional<bool> is_done;
  story.submit(0, set_all(keys, "1"), [&](auto* reply) { is_done = is_served(reply); });
  while (!is_done && story.node(0).metrics().replica_merges <= intents)
    story.run_for(std::chrono::microseconds(20));
  disk.sync_min = disk.sync_max = milliseconds(1);
  story.network().stall_streams(1, 0, Cluster::kRequestTimeout + seconds(2));
  story.run_for(Cluster::kRequestTimeout + seconds(1));
  CHECK(!is_done);
  REQUIRE(story.run_until([&] { return is_done.has_value(); }, seconds(30)));
  CHECK(is_done == true);
}

TEST_CASE("large transactions: none starves beside SETs and small ones on its keys") {
  LargeStory story;
  Words keys;
  for (int i = 0; i < 3000; ++i) keys.push_back("k" + std::to_string(i));
  std::optional<bool> is_done;
  story.submit(0, set_all(keys, "large"), [&](auto* reply) { is_done = is_served(reply); });
  size_t sent = 0;
  size_t served = 0;
  const auto count = [&](const node::Reply* reply) {
    served += reply != nullptr && !std::holds_alternative<node::ErrorReply>(*reply) ? 1 : 0;
  };
  for (; !is_done; sent += 2) {
    story.submit(1, put_request(keys[sent % 7 * 400], "set"), count);
    story.submit(2, set_all({keys[sent % 5], keys.back()}, "small"), count);
    story.run_for(milliseconds(2));
  }
  story.run_for(seconds(3));
  CHECK(is_done == true);
  CHECK(served == sent);
  CHECK(story.keys_at(1) == 3000);
}

}  // namespace
}  // namespace torc::sim::large_transaction_test

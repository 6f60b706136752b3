// Stories of scripts that use keys which they have not declared.
#include <doctest/doctest.h>

#include <set>
#include <string>

#include "storage/keys/key_codec.h"
#include "tests/scenarios/step_requests.h"

namespace torc::sim::undeclared_keys_test {
namespace {

struct ScriptStory : Story {
  ScriptStory() { form(); }

  std::string run(size_t i, const Words& keys, const std::vector<pb::Step>& steps) {
    return heard_of(call(i, request_on(keys, steps)));
  }
};

// Counts, and adds the count to the key that "pointer" names.
constexpr const char* kFollow =
    "local count = redis.call('INCR', 'count') "
    "return {count, redis.call('INCRBY', redis.call('GET', 'pointer'), count)}";

TEST_CASE("undeclared keys: a script runs once, whichever of its keys it has declared") {
  for (const Words& keys : {Words{}, Words{"count"}, Words{"other"}, Words{"count", "sum"}}) {
    ScriptStory story;
    REQUIRE(story.set(0, "pointer", "sum") == "OK");
    REQUIRE(story.set(0, "sum", "10") == "OK");
    CHECK(story.run(1, keys, {script_step(kFollow, keys)}) == "1 11");
    CHECK(story.run(2, keys, {script_step(kFollow, keys)}) == "2 13");
    CHECK(story.read(0, "sum") == "13");
  }
}

TEST_CASE("undeclared keys: a daemon that has their copies spends one run on them") {
  constexpr auto kRunTime = std::chrono::milliseconds(100);
  ScriptStory story;
  REQUIRE(story.set(0, "pointer", "sum") == "OK");
  REQUIRE(story.set(0, "sum", "10") == "OK");
  story.run_for(std::chrono::seconds(10));  // the clocks are compared
  story.node(1).disk().config().script_time = kRunTime;
  // So long that it runs on another thread.
  const std::string script = "--" + std::string(40'000, '-') + "\n" + kFollow;
  const auto runs_of = [&](const Words& keys, const std::string& answer) {
    const Instant began = story.now();
    CHECK(story.run(1, keys, {script_step(script, keys)}) == answer);
    return (story.now() - began) / kRunTime;
  };
  runs_of({"count", "pointer", "sum"}, "1 11");
  CHECK(runs_of({"count", "pointer", "sum"}, "2 13") == 1);
  CHECK(runs_of({"count", "other"}, "3 16") == 1);
}

TEST_CASE("undeclared keys: a run on a copy that is out of date does not count") {
  ScriptStory story;
  REQUIRE(story.set(0, "pointer", "former") == "OK");
  story.run_for(std::chrono::milliseconds(100));
  story.node(1).set_sieve([](const pb::Envelope& message) { return message.has_batch(); });
  REQUIRE(story.set(0, "pointer", "sum") == "OK");
  CHECK(story.run(1, {"count", "other"}, {script_step(kFollow, {"count", "other"})}) == "1 1");
  CHECK(story.read(0, "sum") == "1");
  CHECK(story.read(0, "former") == "(nothing)");
}

TEST_CASE("undeclared keys: a script finds the same time and random numbers when it runs again") {
  ScriptStory story;
  const std::string key = story.run(0, {}, {script_step(R"(
      local time = redis.call('TIME')
      local key = time[1] .. time[2] .. ':' .. math.random(1000000000)
      redis.call('INCR', key)
      return key)")});
  CHECK(story.read(1, key) == "1");
}

TEST_CASE("undeclared keys: a script that only reads finds them, too") {
  ScriptStory story;
  REQUIRE(story.set(0, "pointer", "sum") == "OK");
  REQUIRE(story.set(0, "sum", "10") == "OK");
  for (const Words& keys : {Words{}, Words{"pointer"}, Words{"other", "pointer"}}) {
    pb::Step step = script_step("return redis.call('GET', redis.call('GET', 'pointer'))", keys);
    step.set_is_read_only(true);
    CHECK(story.run(1, keys, {step}) == "10");
  }
}

TEST_CASE("undeclared keys: in MULTI the commands around the script see the same state") {
  ScriptStory story;
  CHECK(story.run(0, {"pointer"},
                  {call_step({"SET", "pointer", "sum"}), script_step(kFollow),
                   call_step({"GETDEL", "pointer"})}) == "OK 1 1 sum");
  CHECK(story.run(1, {"pointer", "sum"},
                  {call_step({"SET", "pointer", "sum"}), script_step(kFollow),
                   call_step({"INCR", "sum"})}) == "OK 2 3 4");
}

TEST_CASE("undeclared keys: a user reaches only those that its patterns allow") {
  ScriptStory story;
  const auto set = [&](const std::string& key) {
    pb::Step step = script_step("return redis.call('SET', ARGV[1], 'v')", {}, {key});
    step.set_denies_channels(true);
    step.add_key_patterns("own:*");
    return story.run(0, {}, {step});
  };
  CHECK(set("own:1") == "OK");
  CHECK(set("foreign").contains("NOPERM"));
  CHECK(story.read(1, "foreign") == "(nothing)");
  CHECK(set(std::string(storage::kReservedPrefix) + "x").contains("reserved"));
}

TEST_CASE("undeclared keys: scripts from three daemons all get them, one after the other") {
  ScriptStory story;
  REQUIRE(story.set(0, "pointer", "sum") == "OK");
  std::set<std::string> expected;
  std::set<std::string> answers;
  for (size_t count = 1; count <= 90; ++count) {
    const Words keys = count % 4 == 0 ? Words{} : Words{count % 2 == 0 ? "count" : "sum"};
    story.submit(count % 3, request_on(keys, {script_step(kFollow, keys)}),
                 [&](const node::Reply* reply) { answers.insert(heard_of(*reply)); });
    expected.insert(std::to_string(count) + " " + std::to_string(count * (count + 1) / 2));
  }
  story.run_for(std::chrono::seconds(6));
  for (const std::string& answer : answers) CHECK_MESSAGE(expected.erase(answer) == 1, answer);
  CHECK(expected.empty());
}

}  // namespace
}  // namespace torc::sim::undeclared_keys_test

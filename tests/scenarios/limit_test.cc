// Stories of databases with a limit: those that refuse writes, and caches that evict keys.
#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/key_events.h"
#include "tests/scenarios/story.h"
#include "tests/sim/calls.h"
#include "tests/sim/describe.h"
#include "tests/sim/entries.h"
#include "tests/sim/simulation.h"

namespace torc::sim::limit_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using storage::Database;
using storage::stored_key;

constexpr uint64_t kKeyBytes = 100;  // with its value
constexpr size_t kKeysInLimit = 100;
constexpr uint64_t kLimit = kKeysInLimit * kKeyBytes;
constexpr const char* kOom = "OOM command not allowed when used memory > 'maxmemory'.";

std::string name_of(size_t number) {
  return "k" + std::to_string(number);
}

bool is_near(uint64_t amount, uint64_t wanted) {
  return amount >= wanted * 3 / 4 && amount <= wanted * 5 / 4;
}

struct LimitStory : Story {
  explicit LimitStory(ClusterOptions options = {}) : Story(std::move(options)) { form(); }
  ~LimitStory() override { CHECK_MESSAGE(verdict().clean(), verdict().message()); }

  void limit(Database database, uint64_t max_bytes, bool evicts) {
    REQUIRE(heard(call(0, node::LimitRequest{database, max_bytes, evicts})) == "OK");
    run_for(seconds(1));
  }
  static node::Request write_of(Database database, size_t number) {
    const std::string name = name_of(number);
    return put_request(stored_key(database, name), std::string(kKeyBytes - name.size(), 'v'));
  }
  std::string write(Database database, size_t number, size_t i = 0) {
    return describe(call(i, write_of(database, number)).value());
  }
  // Writes the keys [first, end) at 100 a second.
  void fill(Database database, size_t first, size_t end) {
    for (size_t number = first; number < end; ++number) {
      REQUIRE(write(database, number) == "OK");
      run_for(milliseconds(10));
    }
  }
  // Returns the first words of the answers to these steps, or the error.
  std::string run(Database database, const Words& names, std::vector<pb::Step> steps) {
    Words keys;
    for (const std::string& name : names) keys.push_back(stored_key(database, name));
    for (pb::Step& step : steps) step.set_database(database);
    const node::Reply reply = call(0, request_on(keys, steps)).value();
    const auto* const done = std::get_if<node::StepsReply>(&reply);
    if (done == nullptr) return describe(reply);
    const pb::StepOutcome& last = *done->outcome.steps().rbegin();
    return last.error().empty() ? words_in(last.value()).at(0) : last.error();
  }
  bool has(Database database, size_t number, size_t i = 0) {
    const std::string value = read(i, stored_key(database, name_of(number)));
    REQUIRE((value.starts_with('v') || value == "(nothing)"));
    return value != "(nothing)";
  }
  // It counts without a read, which would be a use.
  uint64_t keys_in(Database database) {
    return static_cast<uint64_t>(
        std::get<node::IntegerReply>(call(0, node::SizeRequest{database}).value()).value);
  }
  std::string info(Database database, const std::string& field, size_t i = 0) {
    const std::string text =
        std::get<node::TextReply>(call(i, node::InfoRequest{.database = database}).value()).text;
    const size_t begin = text.find("\n" + field + ":") + field.size() + 2;
    return text.substr(begin, text.find('\r', begin) - begin);
  }
  nlohmann::json databases() {
    const node::Reply status = call(0, node::StatusRequest{}).value();
    return nlohmann::json::parse(std::get<node::TextReply>(status).text).at("databases");
  }
};

TEST_CASE("limits: a database at its limit refuses what adds data, and no other does") {
  LimitStory story;
  story.limit(1, kLimit, false);
  size_t written = 0;
  while (written < 2 * kKeysInLimit && story.write(1, written, written % 3) == "OK") ++written;
  CHECK(is_near(written, kKeysInLimit));
  story.run_for(seconds(1));
  for (size_t i = 0; i < 3; ++i) CHECK(story.write(1, written, i) == kOom);
  CHECK(!story.has(1, written));
  CHECK(story.write(0, 0) == "OK");
  CHECK(story.write(2, 0) == "OK");

  const pb::Step push = call_step({"LPUSH", "list", "x"});
  CHECK(story.run(1, {"list"}, {push}) == kOom);
  CHECK(story.run(1, {"k0", "list"}, {call_step({"DEL", "k0"}), push}) == kOom);
  CHECK(story.run(1, {"n"}, {script_step("return redis.call('INCR', KEYS[1])", {"n"})}) == kOom);
  CHECK(story.run(0, {"k0"}, {call_step({"COPY", "k0", "copy", "DB", "1"})}) == kOom);
  CHECK(story.run(0, {"k0"}, {call_step({"MOVE", "k0", "1"})}) == kOom);
  CHECK(story.run(1, {"k0"}, {call_step({"COPY", "k0", "copy", "DB", "2"})}) == "1");
  CHECK(story.run(1, {"k0"}, {call_step({"EXPIRE", "k0", "1000"})}) == "1");
  CHECK(story.keys_in(1) == written);

  for (size_t number = 0; number < 20; ++number)
    REQUIRE(heard(story.del(0, stored_key(1, name_of(number)))) == "OK");
  CHECK(story.write(1, written) == "OK");
}

TEST_CASE("limits: an overwrite takes no more room, and an expiry or a flush gives it back") {
  LimitStory story;
  story.limit(1, kLimit, false);
  for (int round = 0; round < 3; ++round) story.fill(1, 0, kKeysInLimit * 9 / 10);
  const std::string large(kLimit, 'v');
  REQUIRE(heard(story.call(0, put_request(stored_key(1, "brief"), large, 2000))) == "OK");
  story.run_for(milliseconds(100));
  CHECK(story.write(1, 0) == kOom);
  story.run_for(seconds(3));
  CHECK(story.set(0, stored_key(1, "lasting"), large) == "OK");
  story.run_for(milliseconds(100));
  CHECK(story.write(1, 0) == kOom);
  REQUIRE(heard(story.call(1, node::FlushRequest{.database = 1})) == "OK");
  CHECK(story.write(1, 0) == "OK");
}

TEST_CASE("limits: a limit counts older keys, outlasts a restart of all, and can be removed") {
  LimitStory story;
  story.fill(0, 0, kKeysInLimit + 10);
  story.fill(4, 0, 7);
  story.limit(0, kLimit, false);
  CHECK(story.write(0, 0) == kOom);
  CHECK(story.databases() == nlohmann::json::parse(R"([
      {"number": 0, "keys": 110, "bytes": 11000, "max_bytes": 10000, "evicts": false},
      {"number": 4, "keys": 7, "bytes": 700, "max_bytes": 0, "evicts": false}])"));
  for (size_t i = 0; i < 3; ++i) story.crash(i);
  story.start_all();
  story.settle();
  story.run_for(seconds(2));
  CHECK(story.write(0, 0) == kOom);
  CHECK(story.info(0, "maxmemory") == "10000");
  CHECK(story.info(0, "maxmemory_policy") == "noeviction");
  story.limit(0, 0, false);
  CHECK(story.write(0, 0) == "OK");
  CHECK(story.info(0, "maxmemory") == "0");
}

TEST_CASE("limits: a database stays full while a member dies, and while it returns") {
  LimitStory story;
  story.fill(1, 0, kKeysInLimit * 6 / 5);
  story.limit(1, kLimit, false);
  story.crash(2);
  for (int step = 0; step < 400; ++step) {
    if (step == 200) story.start(2);
    story.run_for(milliseconds(50));
    REQUIRE(story.write(1, 0) == kOom);
  }
}

TEST_CASE("limits: none is set before the upgrade is finalized") {
  Story story;
  for (size_t i = 0; i < 3; ++i) story.node(i).install_previous_release(i == 0);
  story.form();
  CHECK(
      heard(story.call(1, node::LimitRequest{1, kLimit, true})).contains("torc upgrade finalize"));
}

TEST_CASE("cache: old keys go, and one that is read stays, whichever owners the reads reach") {
  size_t eviction_bytes = node::NodeConfig().eviction_bytes;
  SUBCASE("all keys fit into memory") {}
  SUBCASE("a quarter of them does") {
    eviction_bytes = 1800;
  }
  LimitStory story({.nodes = 4, .eviction_bytes = eviction_bytes});
  story.fill(0, 0, 50);
  story.fill(2, 0, 50);
  story.limit(1, kLimit, true);
  constexpr size_t kRead = 6;
  constexpr size_t kWritten = 6 * kKeysInLimit;
  story.fill(1, 0, kRead);
  for (size_t number = kRead; number < kWritten; number += kRead) {
    story.fill(1, number, number + kRead);
    for (size_t read = 0; read < kRead; ++read) REQUIRE(story.has(1, read, read % 4));
  }
  story.run_for(seconds(1));
  const uint64_t left = story.keys_in(1);
  CHECK(is_near(left, kKeysInLimit));
  size_t old_keys = 0;
  for (size_t number = kRead; number < kWritten / 2; ++number) old_keys += story.has(1, number);
  CHECK(old_keys <= (eviction_bytes > kLimit ? 0 : 5));
  for (size_t number = kWritten - 10; number < kWritten; ++number) CHECK(story.has(1, number));
  CHECK(story.keys_in(0) == 50);
  CHECK(story.keys_in(2) == 50);
  CHECK(story.info(1, "evicted_keys", 3) == std::to_string(kWritten - left));
  CHECK(story.info(1, "maxmemory_policy") == "allkeys-lru");
  CHECK(story.info(0, "evicted_keys") == "0");
  CHECK(story.info(0, "maxmemory_policy") == "noeviction");
}

TEST_CASE("cache: each eviction sends the event evicted once") {
  LimitStory story;
  std::map<std::string, int> events;
  story.on_message = [&](size_t, uint32_t, const node::MessageReply& message) {
    ++events[message.publication->payload()];
  };
  REQUIRE(heard(story.call(0, node::NotificationsRequest{node::parse_event_classes("Ee")})) ==
          "OK");
  using node::SubscribeRequest;
  story.call(
      1,
      SubscribeRequest{.verb = SubscribeRequest::Verb::kAdd, .names = {"__keyevent@1__:evicted"}},
      7);
  story.limit(1, kLimit, true);
  story.fill(1, 0, 2 * kKeysInLimit);
  story.run_for(seconds(2));
  CHECK(events.size() >= kKeysInLimit);
  for (size_t number = 0; number < 2 * kKeysInLimit; ++number)
    CHECK(events[name_of(number)] == (story.has(1, number) ? 0 : 1));
}

TEST_CASE("cache: the others evict for a dead member, and its return brings no key back") {
  LimitStory story;
  story.limit(1, kLimit, true);
  story.fill(1, 0, kKeysInLimit);
  story.crash(2);
  story.fill(1, kKeysInLimit, 6 * kKeysInLimit);
  story.run_for(seconds(1));
  CHECK(is_near(story.keys_in(1), kKeysInLimit));
  story.start(2);
  story.settle();
  for (size_t number = 0; number < kKeysInLimit; ++number) CHECK(!story.has(1, number, 2));
  story.fill(1, 6 * kKeysInLimit, 8 * kKeysInLimit);
  story.run_for(seconds(30));
  CHECK(is_near(story.keys_in(1), kKeysInLimit));
}

TEST_CASE("cache: writers that outrun the eviction wait, and those of other databases do not") {
  LimitStory story;
  story.limit(1, kLimit, true);
  story.limit(2, kLimit, true);
  // Only the evictions ask for the heads of records, so they fail while these asks get lost.
  bool loses_asks = true;
  const auto asks_for_head = [](const auto& entry) {
    return entry.head.verb == node::Verb::kAsk && entry.head.wanted == storage::Wanted::kHead;
  };
  for (size_t i = 0; i < 3; ++i) {
    story.node(i).set_sieve([&, i](const pb::Envelope& message) {
      if (!loses_asks || std::ranges::none_of(entries_of(message), asks_for_head)) return false;
      story.queue().after(Duration(),
                          [&, i, rest = with_entries(message, std::not_fn(asks_for_head))] {
                            story.node(i).hand_over(rest);
                          });
      return true;
    });
  }
  const auto time_of_write = [&](Database database, size_t number) {
    const Instant began = story.now();
    REQUIRE(story.write(database, number) == "OK");
    return story.now() - began;
  };
  size_t number = 0;
  while (time_of_write(1, number) < milliseconds(500)) REQUIRE(++number < 3 * kKeysInLimit);
  CHECK(number > kKeysInLimit);
  CHECK(time_of_write(0, 0) < milliseconds(50));
  CHECK(time_of_write(2, 0) < milliseconds(50));
  loses_asks = false;
  story.run_for(seconds(10));
  CHECK(time_of_write(1, number + 1) < milliseconds(50));
  CHECK(is_near(story.keys_in(1), kKeysInLimit));
}

TEST_CASE("cache: an eviction spares a key that was written since, and all other databases") {
  LimitStory story;
  story.limit(1, kLimit, true);
  const auto evict = [&](Database database, uint64_t up_to) {
    node::Request request = delete_request(stored_key(database, name_of(0)));
    std::get<node::PutRequest>(request).evicts_up_to = up_to;
    return heard(story.call(1, std::move(request)));
  };
  const auto write = [&] {
    return std::get<node::PutReply>(story.call(0, story.write_of(1, 0)).value()).version.hlc;
  };
  const uint64_t first = write();
  const uint64_t second = write();
  CHECK(evict(1, first) == "OK");
  CHECK(story.has(1, 0));
  CHECK(evict(1, second) == "OK");
  CHECK(!story.has(1, 0));
  REQUIRE(story.write(0, 0) == "OK");
  CHECK(evict(0, UINT64_MAX) == "UNAVAILABLE");
  CHECK(story.has(0, 0));
}

TEST_CASE("cache: a member that has missed the end of the evictions evicts nothing") {
  LimitStory story;
  story.limit(1, kLimit, true);
  story.fill(1, 0, kKeysInLimit / 2);
  story.node(2).set_sieve([](const pb::Envelope& message) { return message.has_topology(); });
  story.limit(1, 0, false);
  story.fill(1, kKeysInLimit / 2, 3 * kKeysInLimit);
  story.run_for(seconds(5));
  REQUIRE(story.info(1, "maxmemory_policy", 2) == "allkeys-lru");
  for (size_t number = 0; number < 3 * kKeysInLimit; ++number) CHECK(story.has(1, number));
}

TEST_CASE("cache: a large collection counts with its pages, and stays while it is read") {
  LimitStory story;
  story.limit(1, kLimit, true);
  for (size_t field = 0; field < kKeysInLimit / 2; ++field) {
    const pb::Step add = call_step({"HSET", "hash", name_of(field), std::string(97, 'v')});
    REQUIRE(story.run(1, {"hash"}, {add}) == "1");
  }
  for (size_t number = 0; number < 3 * kKeysInLimit; number += 10) {
    story.fill(1, number, number + 10);
    REQUIRE(story.run(1, {"hash"}, {call_step({"HLEN", "hash"})}) == "50");
  }
  CHECK(is_near(story.keys_in(1), kKeysInLimit / 2));
  story.fill(1, 3 * kKeysInLimit, 7 * kKeysInLimit);
  CHECK(story.run(1, {"hash"}, {call_step({"HLEN", "hash"})}) == "0");
  CHECK(is_near(story.keys_in(1), kKeysInLimit));
}

TEST_CASE("cache: a simulated run with all faults sees evictions and refusals") {
  const SimulationResult result = simulate(1, {.time = seconds(15), .caches = true});
  CHECK_MESSAGE(result.outcome == Outcome::kClean, result.message);
  CHECK(result.figures.evictions > 0);
  CHECK(result.figures.over_limit > 0);
}

}  // namespace
}  // namespace torc::sim::limit_test

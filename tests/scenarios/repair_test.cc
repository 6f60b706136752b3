// Stories of copies that become equal without a read, and of deleted records that go.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/scenarios/move_story.h"
#include "tests/scenarios/story.h"
#include "tests/sim/copies.h"
#include "tests/storage/same_position.h"

namespace torc::sim::repair_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct RepairStory : Story {
  explicit RepairStory(uint32_t partitions = 16)
      : Story(ClusterOptions{
            .nodes = 3,
            .partitions = partitions,
            .repair = {
                .pass_interval = seconds(5), .pass_delay = seconds(1), .purge_age = seconds(1)}}) {
    form();
  }

  void write_all(size_t i, const std::string& value) {
    for (int k = 0; k < 100; ++k) {
      const std::string key = "k" + std::to_string(k);
      REQUIRE(set(i, key, value) == "OK");
      if (keys.size() < 100) keys.push_back(key);
    }
  }
  bool becomes_equal(Duration limit, bool purged = false) {
    const Instant end = now() + limit;
    while (now() < end) {
      run_for(milliseconds(500));
      if (compare_copies(*this, keys, purged).empty()) return true;
    }
    return false;
  }

  std::vector<std::string> keys;
};

TEST_CASE("repair: partitions that wait to move do not count as compared") {
  MoveStory story(2);
  story.begin(1);
  CHECK(story.run_until([&] { return story.status(0)["to_compare"] == 0; }, seconds(60)));
  story.pause_moves(0, true);
  story.start(1);
  story.run_for(seconds(60));
  CHECK(story.status(0)["to_compare"] > 0);
  story.pause_moves(0, false);
  CHECK(story.run_until([&] { return story.status(0)["to_compare"] == 0; }, seconds(120)));
}

TEST_CASE("repair: what a pass has left out as moving is compared soon after the move") {
  MoveStory story(2);
  story.begin(1);
  story.pause_moves(0, true);
  story.start(1);
  story.run_for(seconds(20));
  story.pause_moves(0, false);
  REQUIRE(story.status(0)["to_compare"] > 0);
  CHECK(story.run_until([&] { return story.status(0)["to_compare"] == 0; }, seconds(20)));
}

TEST_CASE("repair: a daemon that was down gets what it missed, though no key is read") {
  RepairStory story;
  story.write_all(0, "first");
  story.crash(2);
  story.run_for(seconds(20));  // the others see that it is dead
  story.write_all(0, "second");
  story.run_for(seconds(1));
  CHECK(story.node(0).metrics().hints == 100);
  story.start(2);
  CHECK(story.becomes_equal(seconds(15)));
  CHECK(story.node(0).metrics().hints == 0);
}

TEST_CASE(
    "repair: who knows of missed writes has partitions to compare until all copies are equal") {
  for (size_t victim = 0; victim < 3; ++victim) {
    CAPTURE(victim);
    RepairStory story(512);
    story.write_all(0, "first");
    const auto is_done = [&](size_t i) {
      const node::NodeMetrics metrics = story.node(i).metrics();
      return metrics.partitions_to_compare + metrics.hints == 0;
    };
    const auto all_are_done = [&] { return is_done(0) && is_done(1) && is_done(2); };
    CHECK(story.run_until(all_are_done, seconds(60)));
    // So short that nobody counts it as dead.
    story.crash(victim);
    const size_t writer = (victim + 1) % 3;
    story.write_all(writer, "second");
    story.start(victim);
    CHECK(story.run_until([&] { return story.node(victim).metrics().ready; }, seconds(20)));
    CHECK_FALSE(is_done(writer));
    CHECK(story.run_until([&] { return is_done(writer); }, seconds(60)));
    CHECK(compare_copies(story, story.keys, false) == "");
  }
}

TEST_CASE("repair: hints outlive the daemon that keeps them") {
  RepairStory story;
  story.write_all(0, "first");
  story.crash(2);
  story.run_for(seconds(20));
  story.write_all(0, "second");
  story.run_for(seconds(1));
  story.crash(0);
  story.start(0);
  CHECK(story.run_until([&] { return story.node(0).metrics().ready; }, seconds(20)));
  story.run_for(seconds(1));
  CHECK(story.node(0).metrics().hints == 100);
  story.start(2);
  CHECK(story.becomes_equal(seconds(15)));
}

TEST_CASE("repair: copies that differ for no known reason are found") {
  RepairStory story;
  story.write_all(0, "first");
  // n3 misses writes whose coordinator dies before it can tell anybody.
  story.isolate(2);
  story.write_all(1, "second");
  story.crash(1);
  story.heal_network();
  story.start(1);
  CHECK(story.becomes_equal(seconds(60)));
}

TEST_CASE("repair: the only member finds a bad block soon after its start") {
  Story story(ClusterOptions{.nodes = 1});
  story.form();
  REQUIRE(story.set(0, "k", "v") == "OK");
  const auto owners = std::get<node::OwnersReply>(*story.call(0, node::OwnersRequest{"k"}));
  story.crash(0);
  story.spoil(0, owners.partition, "k");
  story.start(0);
  story.run_for(seconds(15));
  CHECK(story.node(0).metrics().alarms > 0);
}

TEST_CASE("purge: deleted and expired keys leave nothing on any disk, and stay away") {
  RepairStory story;
  story.write_all(0, "value");
  for (int k = 0; k < 50; ++k) CHECK(heard(story.del(1, "k" + std::to_string(k))) == "OK");
  for (int k = 50; k < 100; ++k) {
    story.call(2, put_request("k" + std::to_string(k), "short", 500));
  }
  CHECK(story.becomes_equal(seconds(40), true));
  CHECK(story.node(0).metrics().purged_records >= 100);
  for (const std::string& key : story.keys) CHECK(story.read(1, key) == "(nothing)");
  CHECK(story.set(2, "k1", "new") == "OK");
  CHECK(story.read(0, "k1") == "new");
}

TEST_CASE("purge: it goes on after a clock was a year ahead") {
  constexpr int64_t kYearMs = int64_t{365} * 24 * 3'600'000;
  RepairStory story;
  SUBCASE("that of one daemon, which then started") {
    story.crash(1);
    story.node(1).wall().jump(kYearMs);
    story.start(1);
    story.run_for(seconds(5));
    story.node(1).wall().correct();
  }
  SUBCASE("all clocks") {
    for (size_t i = 0; i < 3; ++i) story.node(i).wall().jump(kYearMs);
    story.run_for(seconds(5));
    for (size_t i = 0; i < 3; ++i) story.node(i).wall().correct();
  }
  story.run_for(seconds(5));
  story.write_all(0, "value");
  for (const std::string& key : story.keys) CHECK(heard(story.del(0, key)) == "OK");
  CHECK(story.becomes_equal(seconds(60), true));
  CHECK(story.node(0).metrics().purged_records >= 100);
}

TEST_CASE("purge: expired keys go while their time is ahead of the clocks, and others stay") {
  RepairStory story;
  const auto write_brief = [&] {
    for (const std::string& key : story.keys) story.call(2, put_request(key, "short", 500));
  };
  story.write_all(0, "value");
  for (size_t i = 0; i < 3; ++i) story.node(i).wall().jump(int64_t{365} * 24 * 3'600'000);
  story.run_for(seconds(5));
  write_brief();
  REQUIRE(story.becomes_equal(seconds(60), true));
  for (size_t i = 0; i < 3; ++i) story.node(i).wall().correct();
  story.run_for(seconds(10));
  write_brief();
  story.call(2, put_request("lasting", "long", 100'000));
  CHECK(story.becomes_equal(seconds(60), true));
  CHECK(story.read(0, "lasting") == "long");
}

TEST_CASE("purge: nothing goes while an owner is away, and its old values stay gone") {
  RepairStory story;
  story.write_all(0, "value");
  story.crash(2);
  story.run_for(seconds(20));
  for (const std::string& key : story.keys) CHECK(heard(story.del(0, key)) == "OK");
  story.run_for(seconds(60));
  CHECK(story.node(0).metrics().purged_records == 0);
  story.start(2);
  CHECK(story.becomes_equal(seconds(60), true));
  for (const std::string& key : story.keys) CHECK(story.read(2, key) == "(nothing)");
}

// Wrong answers with and without a rule of purging (base/interface/rules.h).
void check_needed(node::Rule rule, size_t (*story)(node::RuleSet)) {
  CHECK(story({}) == 0);
  CHECK(story(node::RuleSet::all_but(rule)) > 0);
}

constexpr node::RepairConfig kQuick{.pass_interval = seconds(5),
                                    .pass_delay = seconds(1),
                                    .purge_age = seconds(1),
                                    .purge_hold = seconds(1)};

TEST_CASE("rules: a deletion that an owner has missed must not be purged") {
  check_needed(node::Rule::kEqualGarbage, [](node::RuleSet rules) {
    size_t returned = 0;
    for (uint64_t seed = 1; seed <= 8; ++seed) {  // a hint may be faster than the purge
      Story story(ClusterOptions{.seed = seed, .nodes = 3, .repair = kQuick, .rules = rules});
      story.form();
      const auto key = [](int k) { return "k" + std::to_string(k); };
      for (int k = 0; k < 20; ++k) CHECK(story.set(0, key(k), "value") == "OK");
      story.run_for(seconds(1));
      story.isolate(2);
      for (int k = 0; k < 20; ++k) CHECK(heard(story.del(0, key(k))) == "OK");
      story.run_for(seconds(4));  // the streams break, and nobody counts as dead yet
      story.heal_network();
      story.run_for(seconds(30));
      for (int k = 0; k < 20; ++k) returned += story.read(2, key(k)) != "(nothing)";
    }
    return returned;
  });
}

TEST_CASE("rules: an owner that comes back must not find what was deleted meanwhile") {
  check_needed(node::Rule::kEmptyReceiver, [](node::RuleSet rules) {
    MoveStory story(ClusterOptions{.nodes = 3, .replication = 1, .repair = kQuick, .rules = rules});
    story.begin(3);
    const auto reweight = [&](std::vector<node::ChangeSteps::Weight> weights) {
      story.change(2, {.weights = std::move(weights)});
      REQUIRE(story.run_until([&] { return story.settled(); }, seconds(60)));
    };
    reweight({{"n2", 0}, {"n3", 0}});  // all data is on n1,
    // Then on n2. n1 dies before it deletes what it does not own any more.
    story.change(2, {.weights = {{"n1", 0}, {"n2", 1}}});
    REQUIRE(story.run_until([&] { return !story.is_moving(2); }, seconds(60)));
    story.crash(0);
    story.ask_all(2, delete_request);
    REQUIRE(
        story.run_until([&] { return story.node(1).metrics().purged_records == 60; }, seconds(40)));
    story.start(0);
    REQUIRE(story.run_until([&] { return story.is_at_rest(2, 3); }, seconds(60)));
    story.pause_moves(2, true);
    story.change(2, {.weights = {{"n1", 1}, {"n2", 0}}});
    REQUIRE(story.run_until([&] { return story.epoch(0) == story.epoch(2); }, seconds(20)));
    story.run_for(seconds(1));
    return std::get<node::ScanReply>(*story.call(2, node::KeysRequest{"k*", {}})).keys.size();
  });
}

// All data moves from n1 to n2, which n1 hears late. Until then weak writes fail, though n2 stores
// them; then n1 deletes the keys, and purges the deletions. Returns how many values n3 reads.
size_t count_returned(node::RuleSet rules, bool while_it_moves) {
  MoveStory story(ClusterOptions{.nodes = 3, .replication = 1, .repair = kQuick, .rules = rules});
  story.begin(3);
  story.change(2, {.weights = {{"n2", 0}, {"n3", 0}}});
  REQUIRE(story.run_until([&] { return story.settled(); }, seconds(60)));
  story.pause_moves(2, while_it_moves);
  story.node(0).set_deaf(true);
  story.change(2, {.weights = {{"n1", 0}, {"n2", 1}}});
  for (const auto& [key, value] : story.written) {
    auto put = std::get<node::PutRequest>(put_request(key, "failed"));
    put.level = {node::Level::kOne};
    story.submit(2, std::move(put), [](const node::Reply* reply) { CHECK(reply == nullptr); });
  }
  story.run_for(seconds(1));
  story.crash(2);  // or its hints would heal the keys
  story.start(2);
  story.ask_all(0, delete_request);
  REQUIRE(
      story.run_until([&] { return story.node(0).metrics().purged_records == 60; }, seconds(40)));
  story.node(0).set_deaf(false);
  REQUIRE(story.run_until([&] { return story.epoch(0) == story.epoch(2); }, seconds(20)));
  if (!while_it_moves) {
    REQUIRE(story.run_until([&] { return story.settled(); }, seconds(60)));
  }
  size_t returned = 0;
  for (const auto& [key, answer] : story.ask_all(2, get_request)) returned += answer == "failed";
  return returned;
}

TEST_CASE("rules: a failed write must not come back with a new owner after its key was deleted") {
  check_needed(node::Rule::kTellPurged,
               [](node::RuleSet rules) { return count_returned(rules, false); });
}

TEST_CASE("rules: what only a new owner has must not be read") {
  check_needed(node::Rule::kReadOldOwners,
               [](node::RuleSet rules) { return count_returned(rules, true); });
}

TEST_CASE("repair: keys of one position are compared, however many ranges they fill") {
  RepairStory story(1);
  for (uint32_t k = 0; k < 60; ++k) {
    REQUIRE(story.set(0, story.keys.emplace_back(storage::key_of_one_position(k)), "old") == "OK");
  }
  story.run_for(seconds(1));
  // No hint tells of these writes: n1 takes n3 for alive, and then restarts.
  story.isolate(2);
  for (const size_t k : {25, 59}) REQUIRE(story.set(0, story.keys[k], "new") == "OK");
  for (const size_t i : {0, 2}) story.crash(i);
  story.heal_network();
  for (const size_t i : {0, 2}) story.start(i);
  CHECK(story.becomes_equal(seconds(30)));
}

}  // namespace
}  // namespace torc::sim::repair_test

// Stories of a small cluster, told fault by fault.
#include <doctest/doctest.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <variant>
#include <vector>

#include "storage/records/record.h"
#include "tests/scenarios/story.h"

namespace torc::sim::cluster_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("cluster: daemons started at once become one cluster, whatever their number") {
  for (const size_t nodes : {1, 2, 3, 5}) {
    Story story(nodes);
    story.form();
    CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
    for (size_t i = 0; i < nodes; ++i) CHECK(story.node(i).metrics().members_alive == nodes);
    CHECK(story.set(nodes - 1, "k", "v") == "OK");
    for (size_t i = 0; i < nodes; ++i) CHECK(story.read(i, "k") == "v");
  }
}

TEST_CASE(
    "cluster: a value set through one daemon is read, replaced and deleted through the others") {
  Story story;
  story.form();
  CHECK(story.read(0, "k") == "(nothing)");
  CHECK(story.set(0, "k", "one") == "OK");
  CHECK(story.read(1, "k") == "one");
  CHECK(story.set(1, "k", "two") == "OK");
  CHECK(story.read(2, "k") == "two");
  CHECK(heard(story.del(2, "k")) == "OK");
  CHECK(story.read(0, "k") == "(nothing)");
}

TEST_CASE("cluster: a put tells the version of its value, a deletion whether there was one") {
  Story story;
  story.form();
  const auto first = std::get<node::PutReply>(*story.put(0, "k", "one"));
  const auto second = std::get<node::PutReply>(*story.put(1, "k", "two"));
  CHECK(first.version < second.version);
  const auto got = std::get<node::RecordReply>(*story.get(2, "k"));
  const auto record = storage::RecordView::parse(got.record);
  REQUIRE(record.has_value());
  CHECK(record->version == second.version);
  CHECK(std::get<node::PutReply>(*story.del(2, "k")).existed);
  CHECK_FALSE(std::get<node::PutReply>(*story.del(2, "k")).existed);
}

TEST_CASE(
    "cluster: a read that finds a tombstone hands it on, so that its version can be compared") {
  Story story;
  story.form();
  const auto deleted = std::get<node::PutReply>(*story.del(0, "k"));
  const auto got = std::get<node::RecordReply>(*story.get(1, "k"));
  CHECK_FALSE(got.found);
  const auto record = storage::RecordView::parse(got.record);
  REQUIRE(record.has_value());
  CHECK(record->tombstone);
  CHECK(record->version == deleted.version);
}

TEST_CASE("cluster: acknowledged writes survive when all daemons are killed at once") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    Story story(3, seed);
    story.form();
    for (int k = 0; k < 10; ++k) {
      CHECK(story.set(k % 3, "k" + std::to_string(k), std::to_string(k)) == "OK");
    }
    for (size_t i = 0; i < 3; ++i) story.crash(i);
    story.run_for(seconds(1));
    story.start_all();
    story.settle();
    for (int k = 0; k < 10; ++k) {
      CHECK(story.read((k + 1) % 3, "k" + std::to_string(k)) == std::to_string(k));
    }
  }
}

TEST_CASE("cluster: the majority goes on without the daemon that was killed, and it catches up") {
  Story story;
  story.form();
  CHECK(story.set(0, "k", "before") == "OK");
  story.crash(2);
  story.run_for(seconds(20));
  CHECK(story.node(0).metrics().members_dead == 1);
  CHECK(story.set(0, "k", "without") == "OK");
  CHECK(story.read(1, "k") == "without");
  story.start(2);
  story.settle();
  CHECK(story.read(2, "k") == "without");
}

TEST_CASE("cluster: a write meets its quorum before the failure of a replica is known") {
  Story story;
  story.form();
  CHECK(story.set(0, "k", "one") == "OK");
  story.crash(1);
  const Instant begin = story.now();
  CHECK(story.set(0, "k", "two") == "OK");
  CHECK(story.now() - begin < seconds(1));
}

TEST_CASE(
    "cluster: a daemon cut off from the majority refuses, and never shows what may be stale") {
  Story story;
  story.form();
  CHECK(story.set(2, "k", "old") == "OK");
  story.isolate(2);
  CHECK(story.set(0, "k", "new") == "OK");
  for (int round = 0; round < 4; ++round) {
    CHECK(refused(story.read(2, "k")));
    CHECK(refused(story.set(2, "k", "lonely" + std::to_string(round))));
    story.run_for(seconds(5));
  }
  CHECK(story.read(2, "k") == "UNAVAILABLE");  // by now it knows who is missing
  CHECK(story.read(1, "k") == "new");
  story.heal_network();
  story.settle();
  const std::string after = story.read(2, "k");
  CHECK((after == "new" || after.starts_with("lonely")));  // a timeout's outcome is unknown
  CHECK(after != "old");
}

TEST_CASE("cluster: the later write wins, though its coordinator's clock is behind") {
  Story story;
  story.node(1).wall() = WallClock(-5000, 0);
  story.form();
  CHECK(story.set(0, "k", "first") == "OK");
  CHECK(story.set(1, "k", "second") == "OK");
  CHECK(story.read(2, "k") == "second");
}

TEST_CASE("cluster: a coordinator that slept through a newer write does not hide it") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    Story story(3, seed);
    story.form();
    CHECK(story.set(0, "k", "zero") == "OK");
    std::optional<node::Reply> late;
    story.submit(2, put_request("k", "sleeper"), [&](const node::Reply* reply) { late = *reply; });
    story.run_for(Duration(static_cast<int64_t>(seed * 100)));
    story.node(2).pause();
    story.run_for(milliseconds(5));  // within one millisecond either version may be the higher
    const auto newer = std::get<node::PutReply>(*story.put(0, "k", "newer"));
    CHECK(heard(story.get(1, "k")) == "newer");
    story.run_for(milliseconds(1500));
    story.node(2).resume();
    CHECK(story.run_until([&] { return late.has_value(); }, seconds(6)));
    story.settle();
    // It may win only as the later write, under a version above the one it slept through.
    const auto got = std::get<node::RecordReply>(*story.get(1, "k"));
    const auto version = storage::RecordView::parse(got.record)->version;
    CHECK(version >= newer.version);
    CHECK((version == newer.version) == (got.value() == "newer"));
    if (const auto* won = std::get_if<node::PutReply>(&*late)) CHECK(version >= won->version);
  }
}

TEST_CASE("cluster: what is lost on the way is sent again, so that every request is served") {
  Story story;
  story.form();
  story.network().config().stream_loss = 100'000;
  for (int k = 0; k < 100; ++k) {
    const std::string key = "k" + std::to_string(k);
    CHECK(story.set(k % 3, key, "v") == "OK");
    CHECK(story.read((k + 1) % 3, key) == "v");
  }
}

TEST_CASE("cluster: a deleted key stays deleted when the daemon that missed the deletion returns") {
  Story story;
  story.form();
  CHECK(story.set(0, "k", "v") == "OK");
  story.crash(2);
  CHECK(heard(story.del(0, "k")) == "OK");
  story.start(2);
  story.settle();
  for (size_t i = 0; i < 3; ++i) CHECK(story.read(i, "k") == "(nothing)");
}

TEST_CASE("cluster: a founder killed while the others join still ends with one cluster") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Story story(3, seed);
    story.start_all();
    CHECK(story.run_until([&] { return story.newest_epoch() >= 1; }, seconds(30)));
    story.run_for(milliseconds(static_cast<int64_t>(seed * 17 % 400)));
    story.crash(0);
    story.run_for(seconds(1));
    story.start(0);
    story.settle();
  }
}

TEST_CASE("cluster: a joiner killed at any moment of its joining is a member once it runs again") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Story story(3, seed);
    story.start(0);
    story.run_for(seconds(1));
    story.start(1);
    story.start(2);
    story.run_for(Duration(static_cast<int64_t>(seed * 20'000)));
    story.crash(1);
    story.run_for(milliseconds(100));
    story.start(1);
    story.settle();
  }
}

TEST_CASE("cluster: newcomers that ask again while their epoch is being stored join once") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    Story story(3, seed);
    story.start(0);
    story.run_for(seconds(1));
    story.node(0).disk().config().slowdown = 1000;
    story.start(1);
    story.start(2);
    story.settle();
  }
}

// Each key has one owner, and n4 gets nothing of n2's before that is back.
TEST_CASE("cluster: writes go on without a daemon that is cut off, which then reads nothing") {
  Story story(4, 1, 1);
  for (size_t i = 0; i < 3; ++i) story.start(i);
  CHECK(story.run_until(
      [&] {
        const node::NodeMetrics metrics = story.node(1).metrics();
        return metrics.members_alive == 3 && metrics.partitions_moving == 0;
      },
      seconds(30)));
  story.isolate(1);
  story.start(3);
  CHECK(story.run_until([&] { return story.everybody_joined(); }, seconds(10)));
  std::vector<std::string> keys;
  for (int k = 0; k < 20; ++k) {
    const std::string key = "k" + std::to_string(k);
    if (story.set(0, key, "v") == "OK") keys.push_back(key);
  }
  CHECK(keys.size() > 5);
  for (const std::string& key : keys) CHECK(refused(story.read(1, key)));
  story.heal_network();
  story.settle();
  for (const std::string& key : keys) CHECK(story.read(1, key) == "v");
}

TEST_CASE("cluster: a daemon stopped in good order is known to have left, and returns alive") {
  Story story;
  story.form();
  story.node(1).stop();
  CHECK(story.run_until([&] { return story.node(0).metrics().members_dead == 1; }, seconds(3)));
  story.start(1);
  story.settle();
}

TEST_CASE("cluster: a daemon that is not a member yet says so at once") {
  Story story;
  story.start(1);  // no daemon to join
  story.run_for(seconds(1));
  const Instant begin = story.now();
  CHECK(story.read(1, "k") == "UNAVAILABLE");
  CHECK(story.set(1, "k", "v") == "UNAVAILABLE");
  CHECK(story.now() - begin < milliseconds(100));
}

std::string set_weakly(Story& story, size_t i, const std::string& value) {
  auto put = std::get<node::PutRequest>(put_request("k", value));
  put.level = {node::Level::kOne};
  return heard(story.call(i, std::move(put)));
}

TEST_CASE("cluster: a daemon whose clock runs far ahead takes no weak writes until it is right") {
  Story story;
  story.form();
  CHECK(story.set(0, "k", "one") == "OK");
  story.node(0).wall().jump(60'000);
  story.run_for(seconds(5));
  CHECK(set_weakly(story, 0, "two") == "UNAVAILABLE");
  CHECK(story.read(0, "k") == "one");
  CHECK(story.set(0, "k", "two") == "OK");
  CHECK(story.set(1, "k", "three") == "OK");
  CHECK(story.read(0, "k") == "three");
  CHECK(story.node(0).metrics().alarms == 1);
  CHECK(story.node(1).metrics().alarms == 0);
  story.node(0).wall().correct();
  story.run_for(seconds(3));
  CHECK(story.node(0).metrics().alarms == 0);
  CHECK(set_weakly(story, 0, "four") == "OK");
  story.run_for(seconds(1));
  CHECK(story.read(2, "k") == "four");
}

TEST_CASE("cluster: a daemon whose clock was centuries ahead takes part again once it is right") {
  Story story;
  story.form();
  story.node(0).wall().jump(int64_t{300} * 365 * 24 * 3'600'000);
  for (int round = 0; round < 2; ++round) {
    story.run_for(seconds(5));
    CHECK(set_weakly(story, 0, "one") == "UNAVAILABLE");
    CHECK(story.set(0, "k", "one") == "OK");
    CHECK(story.set(1, "k", "two") == "OK");
    CHECK(story.read(0, "k") == "two");
    story.crash(0);
    story.start(0);
  }
  story.node(0).wall().correct();
  story.run_for(seconds(5));
  CHECK(story.set(0, "k", "three") == "OK");
  CHECK(story.read(2, "k") == "three");
}

// As `torc status` shows them at node i.
std::vector<std::string> alarms(Story& story, size_t i) {
  const auto reply = story.call(i, node::StatusRequest{});
  REQUIRE(reply);
  const auto status = nlohmann::json::parse(std::get<node::TextReply>(*reply).text);
  auto words = status["alarms"].get<std::vector<std::string>>();
  std::ranges::sort(words);
  return words;
}

TEST_CASE("cluster: in a rolling upgrade every daemon names whoever runs another version") {
  Story story;
  story.form();
  CHECK(alarms(story, 0).empty());
  for (size_t i = 0; i < story.size(); ++i) {
    story.node(i).stop();
    story.node(i).install("9.9.9");
    story.start(i);
    story.settle();
    story.run_for(seconds(3));
    if (i == 0) {
      CHECK(alarms(story, 0) ==
            std::vector<std::string>{
                "n1: other versions of torc than this daemon's 9.9.9: n2 runs unknown, n3 runs "
                "unknown",
                "n2, n3: other versions of torc than this daemon's unknown: n1 runs 9.9.9"});
    }
  }
  CHECK(alarms(story, 0).empty());
}

TEST_CASE("cluster: a daemon that was stopped for long does not take its own clock for fast") {
  Story story;
  story.form();
  for (const int rest : {11, 25, 60}) {
    story.node(0).pause();
    story.run_for(seconds(rest));
    story.node(0).resume();
    for (int i = 0; i < 50; ++i) {
      CHECK(story.node(0).metrics().alarms == 0);
      story.run_for(milliseconds(100));
    }
    story.settle();
  }
}

TEST_CASE("cluster: a healed partition is available at once, though gossip calls the dead rarely") {
  Story story(5);
  story.form();
  CHECK(story.set(0, "k", "v") == "OK");
  story.partition({0, 1});
  story.run_for(seconds(40));
  const Instant begin = story.now();
  const std::vector<std::string> keys = {"a", "b", "c", "d", "e", "f"};
  for (const std::string& key : keys) {
    for (size_t i = 0; i < 5; ++i) story.read(i, key);
  }
  CHECK(story.now() - begin < seconds(35));  // a second for each at most
  story.heal_network();
  for (size_t i = 0; i < 5; ++i) {
    for (const std::string& key : keys) CHECK(story.read(i, key) == "(nothing)");
    CHECK(story.set(i, "k", "w" + std::to_string(i)) == "OK");
  }
}

TEST_CASE("cluster: with the others' processes gone a request is refused early") {
  Story story;
  story.form();
  story.crash(1);
  story.crash(2);
  story.run_for(seconds(40));
  for (int i = 0; i < 3; ++i) {
    const Instant begin = story.now();
    CHECK(story.read(0, "k") == "UNAVAILABLE");
    CHECK(story.now() - begin < milliseconds(300));
    story.run_for(milliseconds(700));
  }
}

}  // namespace
}  // namespace torc::sim::cluster_test

// Stories of data that moves from some daemons to others while people read and write it.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/scenarios/move_story.h"
#include "tests/scenarios/step_requests.h"

namespace torc::sim::move_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Json = nlohmann::json;

TEST_CASE("moves: a fourth daemon joins under writes, and takes a share of the data") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    MoveStory story(4, seed);
    story.begin(3);
    const uint64_t before = story.epoch(0);
    story.start(3);
    story.write_until(0, [&] { return story.is_at_rest(0, 4); });
    CHECK(story.epoch(0) >= before + 2);  // one opened the transition, one ended it
    story.settle();
    CHECK(story.members(3) == "n1 n2 n3 n4");
    CHECK(story.member(3, "n4")["keys"] > 0);
    story.check_all(3);
    // The newcomer's copies count: with an old owner gone everything is still there.
    story.crash(0);
    story.check_all(3);
  }
}

TEST_CASE("moves: a lost disk is replaced under its name, and holds what it held") {
  MoveStory story(3);
  story.begin(3);
  const Json lost = story.member(0, "n3")["id"];
  story.crash(2);
  CHECK(story.run_until([&] { return story.node(0).metrics().members_dead == 1; }, seconds(60)));
  story.write_until(0, [&, until = story.now() + seconds(1)] { return story.now() > until; });
  story.set_up_anew(2, true);
  story.start(2);
  story.write_until(
      0, [&] { return story.members(0) == "n1 n2 n3" && story.member(0, "n3")["id"] != lost; });
  story.settle();
  CHECK(story.member(0, "n3")["keys"] == story.written.size());
  story.crash(0);
  story.check_all(2);
}

TEST_CASE("moves: a daemon that leaves stays until others have its data, and then stops") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    MoveStory story(4, seed);
    story.begin(4);
    story.may_be_removed(1);
    story.pause_moves(0, true);
    story.change(0, {.leaves = {"n2"}});
    story.run_for(seconds(5));
    CHECK(story.members(0) == "n1 n2:leaving n3 n4");
    CHECK(!story.is_gone(1));
    story.check_all(1);
    story.pause_moves(0, false);
    story.write_until(0, [&] { return story.is_gone(1); });
    story.settle();
    CHECK(story.members(0) == "n1 n3 n4");
    for (const size_t i : {0, 2, 3}) story.check_all(i);
  }
}

TEST_CASE("moves: a transition that is aborted leaves everybody with what they had") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    MoveStory story(4, seed);
    story.begin(3);
    story.pause_moves(0, true);
    story.may_be_removed(3);
    story.start(3);
    CHECK(story.run_until([&] { return story.is_moving(0); }, seconds(10)));
    CHECK(story.members(0) == "n1 n2 n3 n4:joining");
    const uint64_t opened = story.epoch(0);
    story.write_until(1, [&, until = story.now() + seconds(1)] { return story.now() > until; });
    const auto aborted = story.call(1, node::AbortRequest{});
    REQUIRE(aborted);
    REQUIRE_MESSAGE(std::holds_alternative<node::TextReply>(*aborted), heard(aborted));
    CHECK(story.epoch(1) == opened + 1);
    CHECK(!story.is_moving(1));
    CHECK(story.run_until([&] { return story.is_gone(3); }, seconds(30)));
    story.settle();
    CHECK(story.members(2) == "n1 n2 n3");
    for (size_t i = 0; i < 3; ++i) story.check_all(i);
  }
}

// A sync takes about a second: longer than the voters' turns are apart.
TEST_CASE("moves: a join ends though the disks are so slow that proposals overtake each other") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    MoveStory story(4, seed);
    story.begin(3);
    for (size_t i = 0; i < 4; ++i) story.node(i).disk().config().slowdown = 1000;
    story.start(3);
    CHECK(story.run_until([&] { return story.is_at_rest(0, 4); }, seconds(180)));
    for (size_t i = 0; i < 4; ++i) story.node(i).disk().config().slowdown = 1;
    story.settle();
  }
}

// Each key has one owner, and n4 takes some of n1's. At some moment of that n1 is cut off: it may
// have given its keys away and not know that they are gone.
TEST_CASE("moves: a daemon that slept through the end of a transition tells nothing stale") {
  int missed = 0;
  for (int moment = 0; moment < 12; ++moment) {
    MoveStory story(4, 1, 1);
    story.begin(3);
    story.start(3);
    CHECK(story.run_until([&] { return story.is_moving(0); }, seconds(10)));
    story.run_for(milliseconds(5 * moment));
    story.isolate(0);
    story.run_for(seconds(3));
    const auto put = [](const std::string& value) {
      return [value](const std::string& key) { return put_request(key, value); };
    };
    std::vector<std::string> changed;
    for (const auto& [key, answer] : story.ask_all(1, put("new"))) {
      if (answer == "OK") changed.push_back(key);
    }
    CHECK(changed.size() > 5);
    auto answers = story.ask_all(0, get_request);
    for (const std::string& key : changed) CHECK(refused(answers[key]));

    // It is asked again the moment it is back, epochs behind the others.
    story.run_for(seconds(1));  // a call that has just failed is not repeated at once
    story.heal_network();
    missed += story.epoch(0) < story.epoch(1);
    answers = story.ask_all(0, get_request);
    for (const std::string& key : changed) CHECK(answers[key] == "new");
    story.settle();
    for (const auto& [key, answer] : story.ask_all(0, put("late"))) CHECK(answer == "OK");
    for (const auto& [key, answer] : story.ask_all(3, get_request)) CHECK(answer == "late");
  }
  CHECK(missed > 0);
}

// n1 hears nothing while n5 joins and gets its data, and is the first to write once it is back.
TEST_CASE("moves: a write by the owners of an old epoch reaches those of the newest") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    MoveStory story(5, seed);
    story.begin(4);
    story.isolate(0);
    story.start(4);
    story.write_until(2, [&] { return story.members(2) == "n1 n2 n3 n4 n5"; });
    story.heal_network();
    const uint64_t behind = story.epoch(0);
    CHECK(behind + 2 <= story.epoch(2));
    for (const auto& [key, answer] :
         story.ask_all(0, [](const std::string& key) { return put_request(key, "late"); })) {
      CHECK(answer == "OK");
      story.written[key] = "late";
    }
    CHECK(story.epoch(0) > behind);
    story.settle();
    for (size_t i = 0; i < 5; ++i) story.check_all(i);
  }
}

TEST_CASE("moves: a majority that is lost meanwhile can be given up by force") {
  MoveStory story(ClusterOptions{.nodes = 3});
  story.begin(3);
  REQUIRE(story.call(0, node::MigrationRequest{.paused = true}));
  story.change(0, {.replication = 2});
  story.crash(1);
  story.crash(2);
  story.run_for(seconds(30));
  CHECK(story.is_moving(0));
  story.change(0, {.removes = {"n2", "n3"}, .force = true});
  CHECK(story.run_until([&] { return story.is_at_rest(0, 1); }, seconds(60)));
  story.check_all(0);
  CHECK(story.set(0, "k1", "new") == "OK");
}

TEST_CASE("moves: after force, every quorum has the writes that one survivor held") {
  // No comparison helps, and the hints are lost with their coordinator.
  const Duration never = std::chrono::hours(1);
  for (const size_t missed : {0, 1}) {
    MoveStory story(
        ClusterOptions{.nodes = 5, .repair = {.pass_interval = never, .pass_delay = never}});
    story.begin(4);
    const size_t holder = 1 - missed;
    story.crash(missed);
    story.run_for(seconds(20));
    std::erase_if(story.written, [&](const auto& entry) {
      const auto reply = story.call(3, node::OwnersRequest{entry.first});
      return std::ranges::count(std::get<node::OwnersReply>(*reply).owners,
                                "n" + std::to_string(holder + 1),
                                &node::OwnersReply::Owner::name) == 0;
    });
    for (auto& [key, value] : story.written) REQUIRE(story.set(3, key, value = "second") == "OK");
    story.run_for(seconds(1));
    for (const size_t lost : {2, 3}) story.crash(lost);
    story.start(missed);
    story.run_for(seconds(30));
    story.call(missed, node::AcceptLossRequest{"n" + std::to_string(missed + 1)});
    story.change(0, {.removes = {"n3", "n4"}, .force = true});
    story.start(4);
    REQUIRE(story.run_until([&] { return story.is_at_rest(4, 3); }, seconds(60)));
    story.crash(holder);
    story.check_all(4);
  }
}

// Each key has one owner. n4 owns none; it hears that it was removed, but too few others are there
// to let it stop.
TEST_CASE("moves: a daemon that is no longer a member sends clients to the others") {
  MoveStory story(4, 1, 1);
  story.begin(4);
  story.change(0, {.weights = {{"n4", 0}}});
  CHECK(story.run_until([&] { return story.is_at_rest(0, 4); }, seconds(60)));
  story.may_be_removed(3);
  story.isolate(3);
  CHECK(story.run_until([&] { return story.member(0, "n4")["liveness"] == "dead"; }, seconds(60)));
  story.change(0, {.removes = {"n4"}});
  story.crash(1);
  story.crash(2);
  story.heal_network();
  story.run_for(seconds(10));
  REQUIRE(!story.is_gone(3));
  for (const auto& [key, value] : story.written) CHECK(story.read(3, key) == "UNAVAILABLE");
  story.start(1);
  story.start(2);
  CHECK(story.run_until([&] { return story.is_gone(3); }, seconds(60)));
}

TEST_CASE("moves: after force, a survivor that leaves hands over what only it holds") {
  const Duration never = std::chrono::hours(1);
  MoveStory story(
      ClusterOptions{.nodes = 4, .repair = {.pass_interval = never, .pass_delay = never}});
  story.begin(4);
  story.crash(0);
  story.run_for(seconds(20));
  std::erase_if(story.written, [&](const auto& entry) {
    const auto reply = story.call(3, node::OwnersRequest{entry.first});
    const auto& owners = std::get<node::OwnersReply>(*reply).owners;
    return std::ranges::count(owners, "n2", &node::OwnersReply::Owner::name) == 0;
  });
  for (auto& [key, value] : story.written) REQUIRE(story.set(3, key, value = "second") == "OK");
  story.run_for(seconds(1));
  for (const size_t lost : {2, 3}) story.crash(lost);
  story.start(0);
  story.run_for(seconds(30));
  story.call(0, node::AcceptLossRequest{"n1"});
  story.change(0, {.removes = {"n3", "n4"}, .force = true});
  REQUIRE(story.run_until([&] { return story.is_at_rest(0, 2); }, seconds(60)));
  story.may_be_removed(1);
  story.change(0, {.leaves = {"n2"}, .replication = 1});
  REQUIRE(story.run_until([&] { return story.is_at_rest(0, 1); }, seconds(60)));
  story.check_all(0);
}

TEST_CASE("move: writes with large answers get them while the owners change") {
  MoveStory story(4);
  story.begin(3);
  for (size_t i = 0; i < 3; ++i) story.node(i).disk().config().sync_slowdown = 10;
  story.start(3);
  int errors = 0;
  for (int round = 0; round < 2 || !story.is_at_rest(0, 4); ++round) {
    int running = 16;
    for (int k = 0; k < running; ++k) {
      const std::string value(20'000, static_cast<char>('a' + round % 26));
      const node::StepsRequest swap = call_request({"GETSET", "large" + std::to_string(k), value});
      story.submit(0, swap, [&](const node::Reply* reply) {
        errors += !std::holds_alternative<node::StepsReply>(*reply);
        --running;
      });
    }
    REQUIRE(story.run_until([&] { return running == 0; }, std::chrono::seconds(6)));
    REQUIRE(round < 2000);
  }
  CHECK(errors == 0);
}

}  // namespace
}  // namespace torc::sim::move_test

// Stories of a daemon that decides epochs on an old copy of its disk, while nobody can tell it so.
#include <doctest/doctest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "tests/scenarios/story.h"

namespace torc::sim::fork_test {
namespace {

using std::chrono::seconds;

TEST_CASE("fork: an old copy with epochs of its own expels nobody, and stops serving") {
  constexpr size_t kCopy = 3;
  Story story(ClusterOptions{.seed = 1, .nodes = 3, .spares = 1});
  const auto members = [&] { return story.node(0).metrics().members.size(); };
  const auto pause = [&](bool is_paused) {
    story.call(0, node::MigrationRequest{.paused = is_paused});
  };
  const auto is_forked = [&](size_t i) {
    const auto reply = story.call(i, node::StatusRequest{});
    const auto status = nlohmann::json::parse(std::get<node::TextReply>(*reply).text);
    if (status["forked"] == true) CHECK(status["serves_all"] == false);
    return status["forked"] == true;
  };
  story.start(0);
  story.run_for(seconds(1));
  REQUIRE(story.set(0, "k", "old") == "OK");
  bool aborts = false;
  int epochs = 0;
  SUBCASE("it was alone") {
    story.copy_disk(0, kCopy);
    epochs = 10;
  }
  SUBCASE("it aborts the join of the others") {
    aborts = true;
    SUBCASE("and stays behind them") {}
    SUBCASE("and gets ahead of them") {
      epochs = 10;
    }
  }
  pause(true);
  for (const size_t i : {1, 2}) story.start(i);
  REQUIRE(story.run_until([&] { return members() == 3; }, seconds(10)));
  if (aborts) story.copy_disk(0, kCopy);
  pause(false);
  story.settle();
  REQUIRE(story.set(0, "k", "new") == "OK");
  story.run_for(seconds(3));
  REQUIRE(story.set(0, "other", "v") == "OK");  // syncs what the others have seen of n1's disk
  story.run_for(seconds(1));

  for (const size_t i : {0, 1, 2}) story.crash(i);
  story.run_for(seconds(1));
  story.copy_disk(kCopy, 0);
  story.start(0);
  story.run_for(seconds(10));
  story.verdict() = {};  // for some seconds its clock was behind the versions that it has lost
  story.forget_epochs();
  if (aborts) story.call(0, node::AbortRequest{});
  for (int i = 0; i < epochs; ++i) pause(i % 2 == 0);
  REQUIRE(members() == 1);
  for (const size_t i : {1, 2}) story.start(i);
  for (int look = 0; look < 3; ++look) {
    story.run_for(seconds(40));
    for (const size_t i : {0, 1, 2}) CHECK(is_forked(i));
    CHECK(refused(story.read(0, "k")));
    CHECK(story.read(1, "k") == "new");
  }

  story.isolate(0);  // the fork seems over, and it still waits for an operator
  story.run_for(seconds(60));
  const auto status = story.call(0, node::StatusRequest{});
  CHECK(std::get<node::TextReply>(*status).text.contains("was decided on this old disk"));
  story.heal_network();

  story.crash(0);
  story.set_up_anew(0, true);
  story.start(0);
  CHECK(story.run_until([&] { return story.settled(); }, seconds(180)));
  CHECK_FALSE(is_forked(1));
  CHECK(story.read(0, "k") == "new");
}

TEST_CASE("fork: a copy from when it was alone meets the others through --join, at a new address") {
  constexpr size_t kCopy = 3;
  Story story(ClusterOptions{.seed = 1, .nodes = 3, .spares = 1});
  story.start(0);
  story.run_for(seconds(1));
  REQUIRE(story.set(0, "k", "old") == "OK");
  story.copy_disk(0, kCopy);
  for (const size_t i : {1, 2}) story.start(i);
  story.run_for(seconds(10));
  REQUIRE(story.set(0, "k", "new") == "OK");
  story.run_for(seconds(3));
  story.crash(0);
  story.copy_disk(kCopy, 0);
  story.move(0, {story.node(1).peer()});
  story.start(0);
  story.run_for(seconds(30));
  story.verdict() = {};  // for a moment its clock was behind the versions that it has lost
  CHECK(story.read(0, "k") == "new");
}

}  // namespace
}  // namespace torc::sim::fork_test

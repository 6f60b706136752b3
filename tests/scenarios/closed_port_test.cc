// A refused peer port as proof of death, and what follows from deaths that are seen at once.
#include <doctest/doctest.h>

#include "tests/scenarios/move_story.h"

namespace torc::sim::closed_port_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct PortStory : MoveStory {
  explicit PortStory(size_t nodes) : MoveStory(ClusterOptions{.nodes = nodes, .partitions = 16}) {
    form();
    run_for(seconds(5));
  }

  // Only the process: unlike after crash(), its machine refuses connections.
  void kill(size_t i) { node(i).crash(); }
  // Whether `holds` is true of the metrics of every daemon that runs.
  template <typename Holds>
  bool all(Holds holds) {
    for (size_t i = 0; i < size(); ++i) {
      if (node(i).running() && !holds(node(i).metrics())) return false;
    }
    return true;
  }
  bool all_count_dead(uint64_t dead) {
    return all([dead](const node::NodeMetrics& of) { return of.members_dead == dead; });
  }
  bool all_count_all_alive() {
    return all([this](const node::NodeMetrics& of) { return of.members_alive == size(); });
  }
};

}  // namespace

TEST_CASE("closed port: an idle cluster knows of a kill within a second") {
  for (const size_t nodes : {2U, 3U, 10U}) {
    CAPTURE(nodes);
    PortStory story(nodes);
    story.kill(1);
    CHECK(story.run_until([&] { return story.all_count_dead(1); }, seconds(1)));
  }
}

TEST_CASE("closed port: a machine that refuses nothing has its time to refute") {
  PortStory story(5);
  story.crash(1);
  CHECK_FALSE(story.run_until([&] { return !story.all_count_dead(0); }, seconds(3)));
  CHECK(story.run_until([&] { return story.all_count_dead(1); }, seconds(30)));
}

TEST_CASE("closed port: a firewall that rejects one link has nobody suspected") {
  PortStory story(5);
  story.separate(1, 2);
  story.network().reject(1, 2, true);
  story.network().reject(2, 1, true);
  CHECK_FALSE(story.run_until([&] { return !story.all_count_all_alive(); }, seconds(30)));
  story.kill(2);
  CHECK(story.run_until([&] { return story.all_count_dead(1); }, seconds(1)));
}

TEST_CASE("closed port: a member that is back soon is alive at once, and no data moves") {
  PortStory story(4);
  const uint64_t epoch = story.epoch(0);
  for (const int down_ms : {10, 150, 1000, 8000}) {
    CAPTURE(down_ms);
    story.kill(3);
    const Instant back_at = story.now() + milliseconds(down_ms);
    for (int k = 0; k < 20 && story.now() < back_at; ++k) {
      story.run_for(milliseconds(down_ms) / 40);
      REQUIRE(story.set(0, "k" + std::to_string(k), std::to_string(down_ms)) == "OK");
    }
    story.run_until([&] { return story.now() >= back_at; }, seconds(10));
    story.start(3);
    REQUIRE(story.run_until([&] { return story.all_count_all_alive(); }, milliseconds(500)));
    // For longer than restarts are remembered: one restart must not count as several.
    const auto is_calm = [&](const node::NodeMetrics& of) {
      return of.members_alive == story.size() && of.alarms == 0;
    };
    for (int second = 0; second < 32; ++second) {
      story.run_for(seconds(1));
      REQUIRE(story.all(is_calm));
    }
    CHECK(story.all([&](const node::NodeMetrics& of) {
      return of.epoch == epoch && of.hints == 0 && of.partitions_moving == 0;
    }));
  }
  story.settle();
}

}  // namespace torc::sim::closed_port_test

// What daemons say of their cluster's health is true.
#include <doctest/doctest.h>

#include "tests/scenarios/step_requests.h"

namespace torc::sim::health_test {
namespace {

using std::chrono::seconds;

TEST_CASE("health: the status tells at once of a majority that is lost for the second time") {
  for (const size_t members : {3, 4}) {
    CAPTURE(members);
    Story story(members);
    story.form();
    for (const size_t i : {1, 2}) story.node(i).pause();
    story.run_for(seconds(20));
    for (const size_t i : {1, 2}) story.node(i).resume();
    story.run_for(seconds(4));
    for (const size_t i : {1, 2}) story.node(i).pause();
    const auto status = std::get<node::TextReply>(story.call(0, node::StatusRequest{}).value());
    // Where half of the members answer, it depends on whom gossip has probed meanwhile.
    const bool is_warned = members == 4 && status.text.contains("n2, n3 did not answer");
    CHECK((status.text.contains("can be neither read nor written") || is_warned));
  }
}

TEST_CASE("health: members that only datagrams reach count as down, until streams work again") {
  Story story(3);
  story.form();
  const auto status = [&] {
    return std::get<node::TextReply>(*story.call(0, node::StatusRequest{})).text;
  };
  story.run_for(seconds(10));  // no rumors are left to tell
  story.network().config().stream_loss = 1'000'000;
  SUBCASE("while the daemon runs") {}
  SUBCASE("from its start") {
    story.crash(0);
    story.start(0);
  }
  story.run_for(seconds(15));
  CHECK(story.node(0).metrics().members_alive == 3);
  CHECK_FALSE(status().contains("accept-loss"));
  CHECK(story.node(0).metrics().partitions_unavailable > 0);
  CHECK(status().contains("can be neither read nor written"));
  CHECK(status().contains("no TCP passes to and from n2, n3"));
  CHECK(status().contains("n2, n3 cannot be reached by TCP"));
  CHECK_FALSE(status().contains("are down"));
  story.network().config().stream_loss = 0;
  story.run_for(seconds(4));
  CHECK(story.node(0).metrics().partitions_unavailable == 0);
  CHECK_FALSE(status().contains("no TCP"));
}

TEST_CASE("health: writes do not wait for a member that no stream reaches") {
  Story story(3);
  story.form();
  story.network().cut(1, 0);
  story.run_for(seconds(30));
  for (int k = 0; k < 12; ++k) {
    for (size_t i = 0; i < story.size(); ++i) {
      CAPTURE(k);
      CAPTURE(i);
      const node::StepsRequest request = incr_request(std::to_string(k));
      const Instant began = story.now();
      CHECK(std::holds_alternative<node::StepsReply>(*story.call(i, request)));
      CHECK(story.now() - began < seconds(1));
    }
  }
}

TEST_CASE("health: a member that is heard only through others counts as down after a restart") {
  Story story(3);
  story.form();
  story.crash(0);
  story.network().cut(1, 0);
  story.start(0);
  story.run_for(seconds(12));
  CHECK(story.node(0).metrics().members_alive == 3);
  const auto status = std::get<node::TextReply>(*story.call(0, node::StatusRequest{}));
  CHECK(status.text.contains("no TCP passes to and from n2,"));
}

TEST_CASE("health: a cut is not forgotten while gossip calls the member dead") {
  Story story(3);
  story.form();
  story.separate(0, 2);
  story.run_for(seconds(30));
  story.node(2).pause();
  REQUIRE(story.run_until([&] { return story.node(0).metrics().members_dead == 1; }, seconds(60)));
  story.run_for(seconds(3));
  story.node(2).resume();
  const auto counts_on_it = [&] { return story.node(0).metrics().failures_survived == 1; };
  CHECK_FALSE(story.run_until(counts_on_it, seconds(20)));
  CHECK(story.node(0).metrics().members_dead == 0);
  story.network().mend_all();
  CHECK(story.run_until(counts_on_it, seconds(40)));
}

TEST_CASE("health: partitions that no owner can compare across a cut are counted") {
  Story story(3);
  story.form();
  story.network().config().stream_loss = 1'000'000;
  story.run_for(seconds(20));
  uint64_t waiting = 0;
  for (size_t i = 0; i < story.size(); ++i) {
    story.call(i, node::RepairRequest{});
    waiting += story.node(i).metrics().partitions_to_compare;
  }
  CHECK(waiting == ClusterOptions{}.partitions);
}

TEST_CASE("health: a copy is missing once while a member and its replacement are both down") {
  Story story(3);
  story.form();
  story.crash(1);
  story.run_for(seconds(20));
  story.set_up_anew(1, true);
  story.start(1);
  REQUIRE(
      story.run_until([&] { return story.node(0).metrics().partitions_moving > 0; }, seconds(30)));
  story.crash(1);
  story.run_for(seconds(30));
  REQUIRE(story.node(0).metrics().partitions_moving > 0);
  CHECK(story.node(0).metrics().copies_missing == ClusterOptions{}.partitions);
}

std::string status_at(Story& story, size_t i) {
  return std::get<node::TextReply>(*story.call(i, node::StatusRequest{})).text;
}

TEST_CASE("health: a member that keeps restarting raises an alarm, a rolling restart none") {
  Story story(3);
  story.form();
  const auto restart = [&](size_t i) {
    story.crash(i);
    story.run_for(seconds(1));
    story.start(i);
    story.run_for(seconds(3));
  };
  for (const size_t i : {1, 2, 1, 2}) restart(i);
  CHECK(story.node(0).metrics().alarms == 0);
  restart(1);
  CHECK(status_at(story, 0).contains("falling silent; see its log: n2\""));
  CHECK(status_at(story, 0).contains("n2 keeps failing, but all keys"));
  CHECK(story.node(0).metrics().failures_survived == 0);
  restart(0);  // it forgets what it has counted
  CHECK(status_at(story, 0).contains("n2 keeps failing, but all keys"));
  story.run_for(seconds(35));
  CHECK(story.node(0).metrics().failures_survived == 1);
  CHECK(story.node(0).metrics().alarms == 0);
}

TEST_CASE("health: so does a daemon of itself, when nobody is left to count its restarts") {
  Story story(1);
  story.form();
  story.run_for(seconds(1));
  for (int restarts = 1; restarts <= 3; ++restarts) {
    story.crash(0);
    story.start(0);
    for (const int ms : {300, 5000}) {
      story.run_for(std::chrono::milliseconds(ms));
      CHECK(status_at(story, 0).contains("keeps restarting") == (restarts == 3));
    }
  }
  story.run_for(seconds(30));
  story.crash(0);
  story.start(0);
  story.run_for(seconds(5));
  CHECK(story.node(0).metrics().alarms == 0);
}

TEST_CASE("health: so does a member that is paused most of the time") {
  Story story(3);
  story.form();
  for (int times = 0; times < 4; ++times) {
    story.node(1).pause();
    story.run_for(seconds(7));
    story.node(1).resume();
    story.run_for(seconds(2));
  }
  CHECK(status_at(story, 0).contains("falling silent; see its log: n2\""));
  CHECK(status_at(story, 1).contains("n2 keeps failing, but all keys"));
  CHECK(story.node(1).metrics().failures_survived == 0);
}

TEST_CASE("health: a member that hears nobody, and accuses all, makes nobody report an outage") {
  Story story(3);
  story.form();
  for (const size_t i : {0, 1}) story.network().cut(i, 2);
  uint64_t unavailable = 0;
  for (int step = 0; step < 60'000; ++step) {
    story.run_for(std::chrono::milliseconds(1));
    for (const size_t i : {0, 1}) unavailable += story.node(i).metrics().partitions_unavailable;
  }
  CHECK(unavailable == 0);
}

TEST_CASE("health: streams that keep stalling raise an alarm, also in between") {
  Story story(3);
  story.form();
  for (const bool is_again : {false, true}) {
    story.network().config().stream_loss = 1'000'000;
    story.run_for(seconds(8));
    story.network().config().stream_loss = 0;
    story.run_for(seconds(6));
    CHECK(status_at(story, 0).contains("messages take over a second") == is_again);
  }
  story.run_for(seconds(30));
  CHECK(story.node(0).metrics().alarms == 0);
}

TEST_CASE("health: requests that keep timing out raise an alarm, though all keys have a quorum") {
  Story story(3);
  story.form();
  for (int k = 0; k < 5; ++k) {
    CHECK_FALSE(status_at(story, 0).contains("keep timing out"));
    story.node(2).pause();
    auto put = std::get<node::PutRequest>(put_request("k", "v"));
    put.level = {node::Level::kAll};
    REQUIRE(heard(story.call(0, std::move(put))) == "UNAVAILABLE");
    story.node(2).resume();
    story.run_for(seconds(2));
  }
  CHECK(status_at(story, 0).contains("requests through this daemon keep timing out"));
  CHECK(story.node(0).metrics().ready);  // for requests at quorum
  story.run_for(seconds(10));
  CHECK_FALSE(status_at(story, 0).contains("keep timing out"));
}

TEST_CASE(
    "health: a daemon whose requests at quorum all time out is not ready, until one is served") {
  Story story(3);
  story.form();
  // A timeout does not count while gossip takes the two for down, which can hit the first.
  for (int k = 0; k < 5 || (k == 5 && story.node(0).metrics().ready); ++k) {
    CHECK(story.node(0).metrics().ready);
    for (const size_t i : {1, 2}) story.network().clog(0, i, seconds(6));
    REQUIRE(heard(story.call(0, put_request("k", "v"))) == "UNAVAILABLE");
    story.heal_network();
    story.run_for(seconds(3));
  }
  CHECK(story.node(0).metrics().unready.contains("have all timed out"));
  CHECK(heard(story.call(0, put_request("k", "v"))) == "OK");
  story.run_for(seconds(1));
  CHECK(story.node(0).metrics().ready);
}

TEST_CASE("health: beside a cut between two others, a member promises no spare failure") {
  Story story(3);
  story.form();
  story.network().cut(0, 2);
  story.run_for(seconds(30));
  CHECK(story.node(1).metrics().failures_survived == 0);
  CHECK(story.node(1).metrics().partitions_unavailable == 0);
  CHECK(status_at(story, 1).contains("n1, n3 are cut off from some members, but all keys"));
  story.heal_network();
  story.run_for(seconds(10));
  CHECK(story.node(1).metrics().failures_survived == 1);
}

TEST_CASE("health: a daemon that keeps stalling finds out who is dead, and accuses nobody else") {
  for (const auto& [stall_ms, run_ms] :
       {std::pair(700, 300), {700, 100}, {1500, 150}, {2500, 400}}) {
    for (const size_t dead : {0, 2}) {
      CAPTURE(stall_ms);
      CAPTURE(run_ms);
      Story story;
      story.form();
      for (size_t i = 1; i <= dead; ++i) story.crash(i);
      size_t suspects = 0;
      for (const Instant end = story.now() + seconds(120); story.now() < end;) {
        story.node(0).pause();
        story.run_for(std::chrono::milliseconds(stall_ms));
        story.node(0).resume();
        story.run_for(std::chrono::milliseconds(run_ms));
        suspects += story.node(0).metrics().members_suspect;
      }
      CHECK(story.node(0).metrics().members_dead == dead);
      CHECK((suspects > 0) == (dead > 0));
    }
  }
}

TEST_CASE("health: when most members have died, the suspects among them count as down") {
  Story story(7);
  story.form();
  for (size_t i = 2; i < 7; ++i) story.crash(i);
  for (int second = 0; second < 90; ++second) {
    CAPTURE(second);
    story.run_for(seconds(1));
    const node::NodeMetrics metrics = story.node(0).metrics();
    if (metrics.members_alive == 2) CHECK_FALSE(metrics.service.contains("TCP"));
  }
  CHECK(story.node(0).metrics().service.ends_with("n3, n4, n5, n6, n7 are down"));
}

}  // namespace
}  // namespace torc::sim::health_test

// Stories of a data directory that was copied, and of two processes that run under one node id.
#include <algorithm>
#include <string>

#include "tests/scenarios/twin_story.h"

namespace torc::sim::twin_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using namespace twin_story;

TEST_CASE("twin: a copy of a running daemon's directory is refused, and no read goes stale") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    TwinStory story(seed);
    CHECK(heard(story.put(0, "k", "0")) == "OK");
    story.copy_disk(kOriginal, kCopy);
    story.start(kCopy);
    const Instant until = story.now() + seconds(2);
    for (int i = 1; story.now() < until; ++i) {
      const std::string value = std::to_string(i);
      REQUIRE(heard(story.put(i % 2 == 0 ? 0 : 2, "k", value)) == "OK");
      REQUIRE(heard(story.get(i % 2 == 0 ? 2 : 0, "k")) == value);
      REQUIRE(story.node(0).metrics().members_dead == 0);
    }
    CHECK(story.node(kOriginal).running());
    CHECK_FALSE(story.node(kCopy).running());
    CHECK(story.dead_within(seconds(30)) == 0);
    CHECK(story.settled());
    CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
  }
}

TEST_CASE("twin: a copy that ends at once, however often, never takes the place of its original") {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    TwinStory story(seed);
    story.copy_disk(kOriginal, kCopy);
    story.node(2).stop();  // so each request needs the original
    story.run_for(seconds(10));
    enum End { kRefused, kKilled, kStopped };
    const auto end = static_cast<End>(seed % 3);
    if (end != kRefused) story.network().cut(kOriginal, kCopy);
    story.network().config().relays_twins = end == kRefused;
    Duration slowest{};
    const auto write_for = [&](Duration time) {
      for (const Instant until = story.now() + time; story.now() < until;) {
        const Instant began = story.now();
        REQUIRE(heard(story.put(0, "k", "v")) == "OK");
        slowest = std::max(slowest, story.now() - began);
        REQUIRE(story.node(0).metrics().members_alive == 2);
        story.run_for(milliseconds(10));
      }
    };
    for (int start = 0; start < 10; ++start) {  // each raises its incarnation
      story.start(kCopy);
      write_for(milliseconds(300));
      if (end == kKilled) story.crash(kCopy);
      if (end == kStopped) story.node(kCopy).stop();
      write_for(milliseconds(seed * 50));
      REQUIRE_FALSE(story.node(kCopy).running());
    }
    CHECK(slowest < milliseconds(200));
  }
}

TEST_CASE("twin: a copy from before the admission stops at once, whichever member it asks") {
  constexpr size_t kNewcomer = 3;
  constexpr size_t kEarlyCopy = 4;
  uint64_t seed = 0;
  for (const int ms : {0, 10, 100, 300, 1000, 3000, 20'000}) {
    for (const size_t asked : {size_t{0}, size_t{2}, kNewcomer}) {
      CAPTURE(ms);
      CAPTURE(asked);
      Cluster story(ClusterOptions{.seed = ++seed, .nodes = 3, .spares = 2});
      story.form();
      story.set_up_anew(kNewcomer, false);
      story.isolate(kNewcomer);
      story.start(kNewcomer);
      story.run_for(seconds(1));
      story.crash(kNewcomer);
      story.run_for(seconds(30));
      story.heal_network();
      story.copy_disk(kNewcomer, kEarlyCopy);
      story.move(kEarlyCopy, {story.node(asked).peer()});
      story.may_be_removed(kEarlyCopy);
      story.start(kNewcomer);
      story.run_for(milliseconds(ms));
      story.start(kEarlyCopy);
      REQUIRE(
          story.run_until([&] { return story.node(0).metrics().members_alive == 4; }, seconds(20)));
      story.run_for(seconds(2));
      CHECK(story.node(kNewcomer).running() != story.node(kEarlyCopy).running());
      if (ms > 1000) CHECK(story.node(kNewcomer).running());
      CHECK(story.run_until([&] { return story.settled(); }, seconds(60)));
      CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
    }
  }
}

// Whom the two reach.
enum Reach { kAll, kMembers, kOneMemberEach };

// Both disks are of one time, and either may have been used more often since.
void start_both(uint64_t seed, Duration distance, int more_restarts_of_the_copy, Reach reach) {
  CAPTURE(seed);
  TwinStory story(seed);
  story.crash(kOriginal);
  story.copy_disk(kOriginal, kCopy);
  story.restart(kCopy, std::max(more_restarts_of_the_copy, 0));
  story.restart(kOriginal, std::max(-more_restarts_of_the_copy, 0));
  story.run_for(seconds(seed % 2 == 0 ? 0 : 20));  // the others know that it is dead, or not yet

  const size_t first = seed % 3 == 0 ? kOriginal : kCopy;
  const size_t second = first == kOriginal ? kCopy : kOriginal;
  if (reach != kAll) story.separate(kOriginal, kCopy);
  if (reach == kOneMemberEach) {
    story.separate(kOriginal, 0);
    story.separate(kCopy, 2);
  }
  story.start(first);
  story.run_for(distance);
  story.start(second);
  story.run_for(seconds(2));
  CHECK(story.running() == 1);
  if (distance > seconds(1)) CHECK(story.node(first).running());
  story.heal_network();
  // The one that has restarted less often has the older disk. If it is left, it notices that it
  // lacks writes, and becomes a new member with a copy of the data. So does one of equal disks if
  // the others have counted the other process for a moment.
  const size_t older = more_restarts_of_the_copy > 0 ? kOriginal : kCopy;
  const bool is_renewed =
      (more_restarts_of_the_copy != 0 && story.node(older).running()) || story.repairs() > 0;
  story.run_until([&] { return story.settled(); }, seconds(is_renewed ? 20 : 1));
  CHECK(story.settled());
  CHECK(story.dead_within(seconds(20)) == 0);
  CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
}

TEST_CASE("twin: of two starts under one node id one is left, whatever the time between them") {
  Reach reach = kAll;
  SUBCASE("they reach each other") {}
  SUBCASE("they reach only the members") {
    reach = kMembers;
  }
  SUBCASE("each reaches another member") {
    reach = kOneMemberEach;
  }
  uint64_t seed = 0;
  for (const int ms : {0,   1,   2,   3,   5,    8,    13,   21,   34,   50,     80,    130,
                       200, 300, 500, 700, 1000, 1500, 3000, 5000, 8000, 12'000, 30'000}) {
    for (const int more : {0, 2, -2}) {
      CAPTURE(ms);
      CAPTURE(more);
      start_both(++seed, milliseconds(ms), more, reach);
    }
  }
}

TEST_CASE("twin: two starts of about the same age do not both stop") {
  for (uint64_t seed = 1; seed <= 400; ++seed) {
    CAPTURE(seed);
    TwinStory story(seed);
    story.crash(kOriginal);
    story.copy_disk(kOriginal, kCopy);
    story.start(kOriginal);
    story.run_for(std::chrono::microseconds(seed % 8 * 100));
    story.start(kCopy);
    story.run_for(seconds(1));
    CHECK((story.running() == 1 || story.repairs() == 1));
  }
}

TEST_CASE("twin: a copy that has run longer, but never served, does not stop one that has") {
  for (uint64_t seed = 1; seed <= 120; ++seed) {
    CAPTURE(seed);
    TwinStory story(seed);
    story.crash(2);  // so nobody could give the one that is left what it lacks
    story.run_for(seconds(30));
    story.crash(kOriginal);
    story.copy_disk(kOriginal, kCopy);
    const bool is_cut_off = seed % 4 == 0;
    if (is_cut_off) story.isolate(kCopy);
    story.start(kCopy);
    story.run_for(milliseconds(seed * 6));
    story.start(kOriginal);
    REQUIRE(story.run_until([&] { return heard(story.put(0, "k", "v")) == "OK"; }, seconds(20)));
    story.heal_network();
    story.run_for(seconds(20));
    CHECK(story.running() == 1);
    CHECK(heard(story.get(0, "k")) == "v");
  }
}

TEST_CASE("twin: an old copy that knows what it lacks gives way to the original") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    TwinStory story(seed);
    CHECK(heard(story.put(0, "k", "old")) == "OK");
    story.copy_disk(kOriginal, kCopy);
    story.crash(2);  // so nobody can give the copy what it lacks
    CHECK(heard(story.put(0, "k", "new")) == "OK");
    story.run_for(seconds(1));
    story.crash(kOriginal);
    story.start(kCopy);
    story.run_for(seconds(20));
    CHECK(story.node(kCopy).running());
    story.start(kOriginal);
    story.run_until([&] { return story.running() == 1; }, seconds(20));
    CHECK(story.node(kOriginal).running());
    CHECK(story.run_until([&] { return heard(story.get(0, "k")) == "new"; }, seconds(20)));
    CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
  }
}

bool with_and_without_relays() {
  bool relays = true;
  SUBCASE("members relay") {}
  SUBCASE("only gossip passes") {
    relays = false;
  }
  return relays;
}

TEST_CASE("twin: two that reach others but not each other learn it from them, and one stops") {
  const bool relays = with_and_without_relays();
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    TwinStory story(seed);
    story.network().config().relays_twins = relays;
    story.separate(kOriginal, kCopy);
    story.copy_disk(kOriginal, kCopy);
    if (seed % 2 == 0) REQUIRE(heard(story.put(kOriginal, "k", "the copy lacks it")) == "OK");
    story.start(kCopy);
    story.run_until([&] { return story.running() == 1; }, seconds(20));
    CHECK(story.node(kOriginal).running());
    CHECK_FALSE(story.node(kCopy).running());
    story.run_for(seconds(20));
    REQUIRE(story.node(kOriginal).running());
    for (size_t i = 0; i < 3; ++i) {
      CHECK(story.node(i).metrics().ready);
      CHECK(story.node(i).metrics().members_alive == 3);
    }
  }
}

TEST_CASE("twin: of two that cannot reach each other, the one that has served stays and goes on") {
  const bool relays = with_and_without_relays();
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    TwinStory story(seed);
    story.network().config().relays_twins = relays;
    story.separate(kOriginal, kCopy);
    story.node(2).stop();  // so each request needs one of the two
    story.run_for(seconds(10));
    const bool is_frozen = seed % 2 == 0;
    if (is_frozen) story.node(kOriginal).pause();
    story.run_for(milliseconds(100));
    story.copy_disk(kOriginal, kCopy);
    story.start(kCopy);
    if (is_frozen) {
      story.run_for(seconds(10));
      REQUIRE(heard(story.put(0, "k", "the original lacks it")) == "OK");
      story.node(kOriginal).resume();
    }
    Duration slowest{};
    for (const Instant until = story.now() + seconds(30); story.now() < until;) {
      const Instant began = story.now();
      REQUIRE(heard(story.put(0, "k", "v")) == "OK");
      slowest = std::max(slowest, story.now() - began);
      story.run_for(milliseconds(50));
    }
    CHECK(slowest < milliseconds(200));
    CHECK(story.running() == 1);
    CHECK(story.node(is_frozen ? kCopy : kOriginal).running());
  }
}

TEST_CASE("twin: an old directory at the old address does not stop a member that has moved") {
  const bool relays = with_and_without_relays();
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    TwinStory story(seed);
    story.network().config().relays_twins = relays;
    story.separate(kOriginal, kCopy);
    story.crash(kOriginal);
    story.copy_disk(kOriginal, kCopy);
    story.start(kCopy);
    story.run_for(seconds(10));
    if (seed % 2 == 0) story.crash(2);
    if (seed % 3 == 0) story.network().config().datagram_loss = 100'000;
    REQUIRE(heard(story.put(kCopy, "k", "new")) == "OK");
    story.start(kOriginal);
    story.run_for(seconds(seed % 6 == 0 ? 60 : 30));  // one member relays, and loses datagrams
    CHECK(story.node(kCopy).running());
    CHECK_FALSE(story.node(kOriginal).running());
    CHECK(heard(story.get(0, "k")) == "new");
  }
}

TEST_CASE("twin: ... nor after a pause at any time of their contest") {
  const bool relays = with_and_without_relays();
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    TwinStory story(seed);
    story.network().config().relays_twins = relays;
    story.separate(kOriginal, kCopy);
    story.crash(kOriginal);
    story.copy_disk(kOriginal, kCopy);
    story.start(kCopy);
    story.run_for(seconds(10));
    story.node(2).stop();
    REQUIRE(heard(story.put(kCopy, "k", "new")) == "OK");
    story.start(kOriginal);
    story.run_for(milliseconds(seed * 200));
    SimNode& paused = story.node(seed % 2 == 0 ? kCopy : 0);
    paused.pause();
    story.run_for(milliseconds(seed % 3 == 0 ? 6000 : 2300));
    paused.resume();
    story.run_for(seconds(40));
    CHECK(story.node(kCopy).running());
    CHECK_FALSE(story.node(kOriginal).running());
  }
}

TEST_CASE("twin: two at the ends of a chain of three members usually compare in time") {
  constexpr size_t kPlaceInChain[] = {1, 0, 2, 3, 3, 4};  // the copy is the last machine
  int in_time = 0;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    Cluster story(ClusterOptions{.seed = seed, .nodes = 5, .spares = 1});
    story.form();
    story.crash(kOriginal);
    story.copy_disk(kOriginal, 5);
    for (size_t a = 0; a < 6; ++a) {
      for (size_t b = 0; b < 6; ++b) {
        if (kPlaceInChain[a] > kPlaceInChain[b] + 1) story.separate(a, b);
      }
    }
    story.start(5);
    story.run_for(seconds(3));
    story.start(kOriginal);
    story.run_for(seconds(2));
    CHECK((story.node(kOriginal).running() || story.node(5).running()));
    in_time += story.node(kOriginal).running() != story.node(5).running();
  }
  CHECK(in_time >= 85);  // a rumor can end before it has passed all members
}

TEST_CASE("twin: a copy that was paused for long does not take itself for the elder") {
  TwinStory story;
  story.run_for(seconds(10));
  story.copy_disk(kOriginal, kCopy);
  for (int ms = 0; ms < 30; ms += 3) {
    story.start(kCopy);
    story.run_for(milliseconds(ms));
    story.node(kCopy).pause();
    story.run_for(seconds(20));
    story.node(kCopy).resume();
    story.run_for(seconds(2));
    CHECK(story.node(kOriginal).running());
    CHECK_FALSE(story.node(kCopy).running());
  }
  CHECK(story.dead_within(seconds(20)) == 0);
}

TEST_CASE("twin: a daemon that was killed and moved to another machine is a member there at once") {
  TwinStory story;
  story.copy_disk(kOriginal, kCopy);
  story.crash(kOriginal);
  story.start(kCopy);
  story.run_for(seconds(1));
  for (const size_t other : {0, 2}) CHECK(story.node(other).metrics().members_alive == 3);
  CHECK(heard(story.put(kCopy, "k", "v")) == "OK");
  CHECK(story.dead_within(seconds(20)) == 0);
}

TEST_CASE("twin: a damaged copy does not take the place of a member that restarts just after") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    TwinStory story(seed);
    story.set_up_anew(kCopy, true, "its store is damaged");
    story.node(kCopy).pass_for(story.node(kOriginal));
    story.start(kCopy);
    story.run_for(milliseconds(100));
    CHECK_FALSE(story.node(kCopy).running());
    story.node(kOriginal).stop();
    story.run_for(seconds(5));
    story.start(kOriginal);
    story.run_for(seconds(5));
    REQUIRE(story.node(kOriginal).running());
    CHECK(heard(story.put(kOriginal, "k", "v")) == "OK");
  }
}

}  // namespace
}  // namespace torc::sim::twin_test

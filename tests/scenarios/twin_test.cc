// Stories of a data directory that was copied, and of two processes that run under one node id.
#include <algorithm>
#include <string>

#include "tests/scenarios/story.h"

namespace torc::sim::twin_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kOriginal = 1;
constexpr size_t kCopy = 3;

struct CopyStory : Cluster {
  explicit CopyStory(uint64_t seed = 1)
      : Cluster(ClusterOptions{.seed = seed, .nodes = 3, .spares = 1}) {
    form();
  }

  size_t running() { return node(kOriginal).running() + node(kCopy).running(); }
  // The most that n1 and n3 call dead, over this time.
  size_t dead_within(Duration time) {
    size_t most = 0;
    for (const Instant end = now() + time; now() < end; run_for(milliseconds(10))) {
      most = std::max({most, node(0).metrics().members_dead, node(2).metrics().members_dead});
    }
    return most;
  }
  // It starts and is killed, so often.
  void restart(size_t i, int times) {
    for (; times > 0; --times) {
      start(i);
      run_until([&] { return node(i).metrics().epoch > 0; }, seconds(10));
      crash(i);
    }
  }
};

TEST_CASE("twin: a copy of a running daemon's directory is refused, and no read goes stale") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CopyStory story(seed);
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

// Both disks are of one time, and either may have been used more often since.
void start_both(uint64_t seed, Duration distance, int more_restarts_of_the_copy) {
  CAPTURE(seed);
  CopyStory story(seed);
  story.crash(kOriginal);
  story.copy_disk(kOriginal, kCopy);
  story.restart(kCopy, std::max(more_restarts_of_the_copy, 0));
  story.restart(kOriginal, std::max(-more_restarts_of_the_copy, 0));
  story.run_for(seconds(seed % 2 == 0 ? 0 : 20));  // the others know that it is dead, or not yet

  const size_t first = seed % 3 == 0 ? kOriginal : kCopy;
  const size_t second = first == kOriginal ? kCopy : kOriginal;
  story.start(first);
  story.run_for(distance);
  story.start(second);
  story.run_for(seconds(2));
  CHECK(story.running() == 1);
  if (distance > seconds(1)) CHECK(story.node(first).running());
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
  uint64_t seed = 0;
  for (const int ms : {0,   1,   2,   3,   5,    8,    13,   21,   34,   50,     80,    130,
                       200, 300, 500, 700, 1000, 1500, 3000, 5000, 8000, 12'000, 30'000}) {
    for (const int more : {0, 2, -2}) {
      CAPTURE(ms);
      CAPTURE(more);
      start_both(++seed, milliseconds(ms), more);
    }
  }
}

TEST_CASE("twin: two starts of about the same age do not both stop") {
  for (uint64_t seed = 1; seed <= 400; ++seed) {
    CAPTURE(seed);
    CopyStory story(seed);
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
    CopyStory story(seed);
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
    CopyStory story(seed);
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

TEST_CASE("twin: two that reach others but not each other learn it from them, and one stops") {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    CopyStory story(seed);
    story.network().cut(kOriginal, kCopy);
    story.network().cut(kCopy, kOriginal);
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

TEST_CASE("twin: an old directory at the old address does not stop a member that has moved") {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    CopyStory story(seed);
    story.network().cut(kOriginal, kCopy);
    story.network().cut(kCopy, kOriginal);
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

TEST_CASE("twin: a daemon that was frozen while a copy served for it gives no old answers") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    CopyStory story(seed);
    CHECK(heard(story.put(0, "k", "old")) == "OK");
    story.run_for(seconds(1));
    story.node(kOriginal).pause();
    story.copy_disk(kOriginal, kCopy);
    story.start(kCopy);
    story.run_for(seconds(10));
    story.crash(2);
    REQUIRE(story.run_until([&] { return heard(story.put(0, "k", "new")) == "OK"; }, seconds(30)));

    story.node(kOriginal).resume();
    story.run_until([&] { return story.running() == 1; }, seconds(20));
    CHECK(story.running() == 1);
    story.crash(0);
    story.start(2);
    for (const Instant end = story.now() + seconds(10); story.now() < end;) {
      const std::string answer = heard(story.get(2, "k"));
      CHECK_MESSAGE((answer == "new" || refused(answer)), answer);
      story.run_for(milliseconds(100));
    }
    story.start(0);
    story.run_until([&] { return story.settled(); }, seconds(60));
    CHECK(heard(story.get(2, "k")) == "new");
    CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
  }
}

TEST_CASE("twin: a daemon that was away while a copy served for it is not counted on its return") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const bool is_frozen = seed % 2 == 0;
    CopyStory story(seed);
    CHECK(heard(story.put(0, "k", "old")) == "OK");
    story.run_for(seconds(1));
    is_frozen ? story.node(kOriginal).pause() : story.isolate(kOriginal);
    story.copy_disk(kOriginal, kCopy);
    story.start(kCopy);
    story.run_for(seconds(10));
    story.crash(2);
    REQUIRE(story.run_until([&] { return heard(story.put(0, "k", "new")) == "OK"; }, seconds(30)));
    story.crash(0);
    story.start(2);
    story.run_for(seconds(10));

    is_frozen ? story.node(kOriginal).resume() : story.heal_network();
    int old = 0;
    for (int ms = 0; ms < 40'000; ms += 20, story.run_for(milliseconds(20))) {
      story.submit(kOriginal, get_request("k"), [&](const node::Reply* reply) {
        old += reply != nullptr && heard(*reply) == "old";
      });
    }
    story.run_for(seconds(6));
    CHECK(old == 0);
    CHECK(story.running() == 1);
    CHECK(story.node(kCopy).running());
  }
}

// A copy serves with n1 while its original and n3 are away. Then these two return, and reach each
// other before they reach n1.
TEST_CASE("twin: an original and a member that never heard its copy are no quorum") {
  enum Absence { kFrozen, kCutOff, kKilled };
  for (uint64_t seed = 2800; seed < 3016; ++seed) {  // in 2920 no rumor reaches either twin
    CAPTURE(seed);
    const auto third = static_cast<Absence>(seed % 3);
    const Absence original = seed & 1 ? kFrozen : kCutOff;
    CopyStory story(seed);
    const auto leave = [&](size_t i, Absence how) {
      how == kFrozen ? story.node(i).pause() : how == kCutOff ? story.isolate(i) : story.crash(i);
    };
    CHECK(heard(story.put(0, "k", "old")) == "OK");
    story.run_for(seconds(2));
    leave(2, third);
    story.run_for(seconds(seed & 2 ? 20 : 0));
    leave(kOriginal, original);
    story.copy_disk(kOriginal, kCopy);
    story.start(kCopy);
    REQUIRE(story.run_until([&] { return heard(story.put(0, "k", "new")) == "OK"; }, seconds(30)));
    if (seed & 4) story.crash(kCopy);
    story.may_be_removed(kOriginal);

    story.heal_network();
    story.network().cut(0, kOriginal);
    story.network().cut(0, 2);
    story.network().cut(kCopy, 2);
    if (seed & 16) {  // n1's streams resume long after its datagrams
      for (const size_t to : {kOriginal, size_t{2}})
        story.network().stall_streams(0, to, seconds(4));
    }
    if (original == kFrozen) story.node(kOriginal).resume();
    if (third == kFrozen) story.node(2).resume();
    if (third == kKilled) story.start(2);
    int old = 0;
    for (int ms = 0; ms < 6000; ms += 10, story.run_for(milliseconds(10))) {
      if (ms == 300) story.heal_network();
      if (ms == 300 && seed & 8) story.network().cut(0, kOriginal);  // only n3 can tell it
      for (const size_t via : {kOriginal, size_t{2}}) {
        story.submit(via, get_request("k"), [&](const node::Reply* reply) {
          old += reply != nullptr && heard(*reply) == "old";
        });
      }
    }
    story.heal_network();
    story.run_for(seconds(30));
    CHECK(old == 0);
    CHECK(story.running() == 1);
    CHECK(heard(story.get(2, "k")) == "new");
  }
}

TEST_CASE("twin: a member that knew a copy only by gossip does not count the original again") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    CopyStory story(seed);
    CHECK(heard(story.put(0, "k", "old")) == "OK");
    story.run_for(seconds(2));
    story.node(kOriginal).pause();
    story.copy_disk(kOriginal, kCopy);
    story.network().cut(kCopy, 2);
    story.network().cut(0, kOriginal);
    story.start(kCopy);
    story.run_for(seconds(5));
    REQUIRE(heard(story.put(kCopy, "k", "new")) == "OK");
    story.crash(kCopy);
    story.node(kOriginal).resume();
    for (const Instant end = story.now() + seconds(15); story.now() < end;) {
      REQUIRE(heard(story.get(kOriginal, "k")) != "old");
      story.run_for(milliseconds(10));
    }
  }
}

TEST_CASE("twin: after a pause requests wait for a member that is down, but long only once") {
  CopyStory story;
  CHECK(heard(story.put(0, "k", "v")) == "OK");
  story.crash(2);
  for (const int ms : {750, 150, 150}) {
    std::string answer;
    story.node(kOriginal).pause();
    story.submit(0, get_request("k"), [&](const node::Reply* reply) { answer = heard(*reply); });
    story.run_for(milliseconds(2200));
    story.node(kOriginal).resume();
    story.run_for(milliseconds(ms));
    REQUIRE(answer == "v");
  }
}

TEST_CASE("twin: a copy that was paused for long does not take itself for the elder") {
  CopyStory story;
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
  CopyStory story;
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
    CopyStory story(seed);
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

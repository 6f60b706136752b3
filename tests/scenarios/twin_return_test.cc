// Stories of members that return after a copy of a data directory may have served.
#include <string>

#include "tests/scenarios/twin_story.h"

namespace torc::sim::twin_return_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using namespace twin_story;

TEST_CASE("twin: a daemon that was frozen while a copy served for it gives no old answers") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    TwinStory story(seed);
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

TEST_CASE("twin: an old copy that starts just before its original does not stop it") {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    TwinStory story(seed);
    story.copy_disk(kOriginal, kCopy);
    story.node(2).stop();  // so nobody can give the copy what it lacks
    for (int i = 0; i < 10; ++i) REQUIRE(heard(story.put(0, "k", "new")) == "OK");
    story.crash(kOriginal);
    story.start(kCopy);
    story.run_for(milliseconds(seed * 20));
    story.start(kOriginal);
    story.run_for(seconds(10));
    CHECK_FALSE(story.node(kCopy).running());
    CHECK(heard(story.get(0, "k")) == "new");
  }
}

TEST_CASE("twin: a copy that has served during a short pause of its original stays") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    TwinStory story(seed);
    story.node(2).stop();
    story.run_for(seconds(10));
    REQUIRE(heard(story.put(0, "k", "old")) == "OK");
    story.node(kOriginal).pause();
    story.run_for(milliseconds(50));
    story.copy_disk(kOriginal, kCopy);
    story.start(kCopy);
    REQUIRE(heard(story.put(0, "k", "new")) == "OK");
    story.node(kOriginal).resume();
    story.run_for(seconds(10));
    CHECK_FALSE(story.node(kOriginal).running());
    CHECK(heard(story.get(0, "k")) == "new");
  }
}

TEST_CASE("twin: a daemon that was away while a copy served for it is not counted on its return") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const bool is_frozen = seed % 2 == 0;
    TwinStory story(seed);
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
    TwinStory story(seed);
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
    TwinStory story(seed);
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
  TwinStory story;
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

TEST_CASE("twin: after a pause requests wait only for a round trip if all members are up") {
  TwinStory story;
  CHECK(heard(story.put(0, "k", "v")) == "OK");
  story.node(kOriginal).pause();
  story.run_for(milliseconds(2200));
  story.node(kOriginal).resume();
  const Instant begin = story.now();
  CHECK(heard(story.get(kOriginal, "k")) == "v");
  CHECK(story.now() - begin < milliseconds(50));
}

}  // namespace
}  // namespace torc::sim::twin_return_test

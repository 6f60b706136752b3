// Two processes run under one node id, and no other member can tell them of each other.
#include "tests/scenarios/twin_story.h"

namespace torc::sim::twin_search_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using namespace twin_story;

TEST_CASE("twin: a copy finds an original that starts later, though no member hears both") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    TwinStory story(seed);
    story.node(kOriginal).stop();
    story.run_for(seconds(1));
    story.copy_disk(kOriginal, kCopy);
    story.separate(0, 2);
    story.separate(kOriginal, 2);
    story.separate(kCopy, 0);
    story.start(kCopy);
    story.run_for(milliseconds(seed * 700));
    story.start(kOriginal);
    story.run_for(seconds(2));
    CHECK(story.running() == 1);
  }
}

TEST_CASE("twin: a copy still searches after a restart, and after another move") {
  for (const bool moves : {false, true}) {
    CAPTURE(moves);
    TwinStory story;
    story.crash(kOriginal);
    story.copy_disk(kOriginal, kCopy);
    story.separate(0, 2);
    story.separate(kOriginal, 2);
    story.separate(kCopy, 0);
    story.start(kCopy);
    story.run_for(seconds(20));
    story.crash(kCopy);
    if (moves) story.move(kCopy, {story.node(2).peer()});
    story.start(kCopy);
    story.run_for(seconds(20));
    REQUIRE(story.node(kCopy).metrics().ready);
    story.start(kOriginal);
    story.run_for(seconds(2));
    CHECK(story.running() == 1);
  }
}

TEST_CASE("twin: a copy that reaches no member keeps searching") {
  TwinStory story;
  story.crash(kOriginal);
  story.copy_disk(kOriginal, kCopy);
  story.separate(kCopy, 0);
  story.separate(kCopy, 2);
  story.start(kCopy);
  story.run_for(seconds(40));
  story.start(kOriginal);
  story.run_for(seconds(2));
  CHECK(story.running() == 1);
}

TEST_CASE("twin: a clone of a cluster leaves its original alone, also if it has grown") {
  Cluster story(ClusterOptions{.nodes = 3, .spares = 4});
  story.form();
  for (size_t i = 0; i < 3; ++i) story.crash(i);
  for (size_t i = 0; i < 3; ++i) story.copy_disk(i, 3 + i);
  story.set_up_anew(6, false);
  for (const size_t i : {4, 5, 6}) story.node(i).set_join({story.node(3).peer()});
  for (const size_t i : {3, 4, 6}) story.start(i);
  story.run_for(seconds(30));
  REQUIRE(story.node(3).metrics().members_alive == 3);
  story.start(5);
  story.run_for(seconds(10));
  story.crash(4);
  story.start(2);
  story.run_for(seconds(20));
  REQUIRE(story.node(5).running());
  story.crash(5);
  story.start(5);
  story.run_for(seconds(20));
  CHECK(story.node(2).running());
  CHECK(story.node(5).running());
}

TEST_CASE("twin: also if one of its members moves again, and has an old address as a seed") {
  Cluster story(ClusterOptions{.nodes = 3, .spares = 3});
  story.form();
  const std::vector seeds{story.node(0).peer(), story.node(3).peer()};
  for (size_t i = 0; i < 3; ++i) story.crash(i);
  for (size_t i = 0; i < 3; ++i) {
    story.copy_disk(i, 3 + i);
    story.node(3 + i).set_join(seeds);
    story.start(3 + i);
  }
  story.run_for(seconds(20));
  for (size_t i = 0; i < 3; ++i) story.start(i);
  story.run_for(seconds(20));
  story.crash(4);
  story.move(4, seeds);
  story.start(4);
  story.run_for(seconds(40));
  for (size_t i = 0; i < 6; ++i) CHECK((story.node(i).running() && story.node(i).metrics().ready));
}

TEST_CASE("twin: also if each side misses the member that the other side runs") {
  Cluster story(ClusterOptions{.nodes = 3, .spares = 3});
  story.form();
  for (size_t i = 0; i < 3; ++i) story.crash(i);
  for (size_t i = 0; i < 3; ++i) {
    story.copy_disk(i, 3 + i);
    story.node(3 + i).set_join({story.node(0).peer(), story.node(3).peer()});
    story.start(3 + i);
  }
  story.run_for(seconds(20));
  story.crash(3);
  story.start(0);
  story.run_for(seconds(90));
  REQUIRE(story.node(0).running());
  CHECK(story.node(0).metrics().members_alive == 1);
  CHECK(story.node(4).metrics().members_alive == 2);
}

TEST_CASE("twin: a cluster of one finds its copy at the address that it was founded with") {
  Cluster story(ClusterOptions{.nodes = 1, .spares = 1, .replication = 1});
  story.form();
  story.run_for(seconds(1));
  story.copy_disk(0, 1);
  story.start(1);
  story.run_for(seconds(2));
  CHECK(story.node(0).running());
  CHECK_FALSE(story.node(1).running());
}

TEST_CASE("twin: such a copy serves nothing while the answer of its original is under way") {
  Cluster story(ClusterOptions{.nodes = 1, .spares = 1, .replication = 1});
  story.form();
  story.run_for(seconds(5));
  story.copy_disk(0, 1);
  SUBCASE("at an address of its own") {}
  SUBCASE("with the address of its original") {
    story.node(1).advertise(story.node(0).peer());
  }
  story.network().config().stream_delay = milliseconds(300);
  story.start(1);
  story.run_until([&] { return !story.node(1).running() || story.node(1).metrics().ready; },
                  seconds(5));
  CHECK_FALSE(story.node(1).running());
}

TEST_CASE("twin: a copy that advertises the address of its original stops") {
  for (const size_t members : {1, 3}) {
    for (const int lead_ms : {-3000, -50, 0, 50, 3000}) {
      if (members == 1 && lead_ms > 50) continue;  // such a copy calls only at its start
      CAPTURE(members);
      CAPTURE(lead_ms);
      const size_t copy = members;
      Cluster story(ClusterOptions{.nodes = members, .spares = 1});
      story.form();
      story.crash(0);
      story.copy_disk(0, copy);
      story.node(copy).advertise(story.node(0).peer());
      story.start(lead_ms > 0 ? copy : 0);
      story.run_for(milliseconds(std::abs(lead_ms)));
      story.start(lead_ms > 0 ? 0 : copy);
      story.run_for(seconds(2));
      CHECK(story.node(0).running());
      CHECK_FALSE(story.node(copy).running());
    }
  }
}

TEST_CASE("twin: a cluster of one that has moved stops a later start of its old directory") {
  uint64_t seed = 0;
  for (const int ms : {0, 20, 100, 500, 3000, 600'000}) {
    CAPTURE(ms);
    Cluster story(ClusterOptions{.seed = ++seed, .nodes = 1, .spares = 1, .replication = 1});
    story.form();
    story.crash(0);
    story.copy_disk(0, 1);
    story.start(1);
    story.run_for(milliseconds(ms));
    story.start(0);
    story.run_for(seconds(2));
    CHECK(story.node(0).running() != story.node(1).running());
    if (ms >= 500) CHECK(story.node(1).running());
  }
}

TEST_CASE("twin: a cluster of one searches all of its former addresses, also after a restart") {
  Cluster story(ClusterOptions{.nodes = 1, .spares = 2, .replication = 1});
  story.form();
  for (const size_t from : {0, 1}) {
    story.crash(from);
    story.copy_disk(from, from + 1);
    story.start(from + 1);
    story.run_for(seconds(2));
  }
  story.crash(2);
  story.start(2);
  story.run_for(seconds(2));
  for (const size_t old : {0, 1}) {
    story.start(old);
    story.run_for(seconds(2));
    CHECK_FALSE(story.node(old).running());
    CHECK(story.node(2).running());
  }
}

TEST_CASE("twin: a copy from when its daemon was alone does not stop the member of a cluster") {
  Cluster story(ClusterOptions{.nodes = 1, .spares = 3});
  story.form();
  story.copy_disk(0, kCopy);
  story.start(1);
  story.start(2);
  story.run_for(seconds(30));
  REQUIRE(story.node(0).metrics().members_alive == 3);
  story.crash(0);
  story.network().cut(kCopy, 1);
  story.network().cut(kCopy, 2);
  story.start(kCopy);
  story.run_for(seconds(10));
  story.start(0);
  story.run_for(seconds(2));
  CHECK(story.node(0).running());
  CHECK_FALSE(story.node(kCopy).running());
}

TEST_CASE("twin: a copy that knows its moved original only as a seed stops") {
  for (uint64_t seed = 1; seed <= 24; ++seed) {
    CAPTURE(seed);
    const size_t members = seed % 2 == 0 ? 1 : 3;
    Cluster story(ClusterOptions{.seed = seed, .nodes = members, .spares = 4 - members});
    story.form();
    for (size_t i = 0; i < members; ++i) story.crash(i);
    story.copy_disk(0, kCopy);
    for (size_t i = 0; i < members; ++i) {
      story.move(i, {Cluster::new_address(0)});
      story.start(i);
    }
    story.run_for(seconds(20));
    story.node(kCopy).set_join({Cluster::new_address(0)});
    story.start(kCopy);
    story.run_for(seconds(2));
    CHECK(story.node(0).running());
    CHECK_FALSE(story.node(kCopy).running());
  }
}

}  // namespace
}  // namespace torc::sim::twin_search_test

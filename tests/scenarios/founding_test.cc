// Stories of --bootstrap-expect: all daemons have one command line.
#include <set>
#include <string>
#include <vector>

#include "tests/scenarios/move_story.h"

namespace torc::sim::founding_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Two clusters would fail the verdict, since epoch 1 would have two digests.
struct FoundingStory : MoveStory {
  FoundingStory(size_t nodes, uint32_t expect, uint64_t seed = 1)
      : MoveStory(ClusterOptions{.seed = seed, .nodes = nodes, .bootstrap_expect = expect}) {}

  void check_none_serves() {
    run_for(seconds(60));
    CHECK(newest_epoch() == 0);
    for (size_t i = 0; i < size(); ++i) {
      if (!node(i).running()) continue;
      CHECK(!node(i).metrics().ready);
      CHECK(set(i, "k", "v") == "UNAVAILABLE");
    }
  }
  void seed_all_with(const std::vector<size_t>& seeds) {
    std::vector<Address> join;
    join.reserve(seeds.size());
    for (const size_t seed : seeds) join.push_back(node(seed).peer());
    for (size_t i = 0; i < size(); ++i) node(i).set_join(join);
  }
};

TEST_CASE("founding: nothing is served until the last has come, and all are in epoch 1") {
  FoundingStory story(3, 3);
  story.start(0);
  story.start(2);
  story.check_none_serves();
  CHECK(story.node(0).last_warning().contains("has answered at 10.0.0.2:7101"));
  story.start(1);
  story.settle();
  CHECK(story.epoch(0) == 1);
  CHECK(story.members(1) == "n1 n2 n3");
  CHECK(story.set(0, "k", "v") == "OK");
}

TEST_CASE("founding: all seeds are too few, if more are expected") {
  FoundingStory story(3, 3);
  story.seed_all_with({0});
  story.start(0);
  story.start(1);
  story.check_none_serves();
  CHECK(story.node(0).last_warning().contains("2 of the 3 expected daemons have met: n1, n2"));
  story.start(2);
  story.settle();
}

TEST_CASE("founding: two halves that each have the expected number wait for each other") {
  FoundingStory story(6, 3);
  story.partition({0, 1, 2});
  story.start_all();
  story.check_none_serves();
  story.heal_network();
  story.settle();
}

TEST_CASE("founding: groups that share only one seed found one cluster, whenever it restarts") {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    FoundingStory story(5, 3, seed);
    Random random = story.random().fork("story");
    story.network().config().latency_max = milliseconds(60);
    // n1 never gets a quorum of its own.
    story.node(0).set_join({story.node(0).peer(), Cluster::new_address(0)});
    for (const size_t i : {1, 2, 3, 4})
      story.node(i).set_join({story.node(0).peer(), story.node(i % 2 == 1 ? i + 1 : i - 1).peer()});
    for (const size_t one : {1, 2}) {
      for (const size_t other : {3, 4}) story.separate(one, other);
    }
    story.start_all();
    for (int i = 0; i < 6; ++i) {
      story.run_for(random.between(milliseconds(50), milliseconds(900)));
      story.crash(0);
      story.start(0);
    }
    story.run_for(seconds(10));
    story.heal_network();
    story.settle();
  }
}

TEST_CASE("founding: late starts, kills and partitions end in one cluster") {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    FoundingStory story(3 + seed % 4, 3, seed);
    Random random = story.random().fork("story");
    story.network().config().latency_max = milliseconds(80);
    story.network().config().stream_loss = 50'000;
    for (int step = 0; step < 40; ++step) {
      const size_t i = random.below(story.size());
      switch (random.below(8)) {
        case 0:
          story.crash(i);
          break;
        case 1:
          story.partition({i});
          break;
        case 2:
        case 3:
          story.heal_network();
          break;
        default:
          story.start(i);
      }
      story.run_for(random.between(Duration(0), milliseconds(600)));
    }
    story.network().config().stream_loss = 0;
    story.heal_network();
    story.start_all();
    story.settle();
    CHECK(story.set(0, "k", "v") == "OK");
  }
}

TEST_CASE("founding: a member that has lost its disk takes its own place, also at a new address") {
  for (const bool moves : {false, true}) {
    FoundingStory story(3, 3);
    story.form();
    story.begin(3);
    const std::string former = story.member(1, "n1")["id"];
    story.crash(0);
    story.wipe(0);
    if (moves) story.move(0, {Cluster::new_address(0), story.node(1).peer(), story.node(2).peer()});
    story.start(0);
    story.settle();
    CHECK(story.members(1) == "n1 n2 n3");
    CHECK(story.member(1, "n1")["id"] != former);
    story.crash(1);
    story.check_all(0);
  }
}

TEST_CASE("founding: enough empty daemons found nothing beside a member that they cannot reach") {
  FoundingStory story(4, 3);
  story.form();
  story.isolate(3);
  for (const size_t i : {0, 1, 2}) {
    story.crash(i);
    story.wipe(i);
    story.start(i);
  }
  story.run_for(seconds(60));
  story.heal_network();
  story.run_for(seconds(60));
  for (const size_t i : {0, 1, 2}) CHECK(story.set(i, "k", "v") == "UNAVAILABLE");
  CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
}

TEST_CASE("founding: a name must resolve, and an address that it has lost need not answer") {
  FoundingStory story(3, 3);
  const std::vector<Address> all = {story.node(0).peer(), story.node(1).peer(),
                                    story.node(2).peer()};
  const Address gone = Cluster::new_address(0);
  for (size_t i = 0; i < 3; ++i) {
    story.node(i).set_join({all[0], all[1], all[2], gone});
    story.node(i).set_join_names({"torc:7101", "late:7101"});
    story.start(i);
    story.node(i).tell_seed_names({all, {}});
  }
  story.check_none_serves();
  CHECK(story.node(0).last_warning().contains("late:7101"));
  story.node(0).tell_seed_names({all, {gone}});
  story.check_none_serves();
  story.node(0).tell_seed_names({all, {all[1]}});
  story.settle();
}

TEST_CASE("founding: two daemons of one name are told so, and members without data do not count") {
  FoundingStory twins(3, 3);
  twins.node(2).rename("n2");
  twins.start_all();
  twins.check_none_serves();
  CHECK(twins.node(0).last_warning().contains("two daemons are called 'n2'"));

  MoveStory few(ClusterOptions{.nodes = 3, .dataless = 1, .bootstrap_expect = 3});
  few.start_all();
  few.run_for(seconds(60));
  CHECK(few.newest_epoch() == 0);
}

TEST_CASE("founding: more daemons with long names than fit into the first epoch") {
  FoundingStory story(12, 12);
  for (size_t i = 0; i < story.size(); ++i)
    story.node(i).rename(std::string(254, 'n') + static_cast<char>('a' + i));
  story.start_all();
  story.settle();
}

}  // namespace
}  // namespace torc::sim::founding_test

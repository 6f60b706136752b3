// Stories of disks that go back in time: an old copy of a data directory is put back.
#include <map>
#include <string>

#include "tests/scenarios/old_disk_story.h"
#include "tests/sim/random.h"

namespace torc::sim::old_disk_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("old disk: one of three notices it, gets a copy, and nothing is lost or comes back") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    OldDiskStory story(3, seed);
    story.write_keys(0, 20, "old");
    story.keep_copy(1);
    // What n1 and n2 acknowledge now is nowhere else: n3 is down.
    story.crash(2);
    story.write_keys(0, 10, "new");
    for (int k = 10; k < 15; ++k) story.erase(0, "k" + std::to_string(k));
    story.write_keys(20, 25, "new");

    story.start(2);
    story.go_back(1);
    const Instant until = story.now() + seconds(2);
    while (story.now() < until) {
      story.check_all(story.node(1).running() ? 1 : 2, true);
      story.run_for(milliseconds(10));
    }
    story.settle();
    CHECK(story.repairs() == 1);
    for (size_t i = 0; i < 3; ++i) story.check_all(i);
    // The copy is whole: the only other daemon that had everything can fail.
    story.crash(0);
    story.run_for(seconds(10));
    story.check_all(1);
  }
}

TEST_CASE("old disk: when an operator aborts the copy, the daemon asks for another one") {
  OldDiskStory story(3);
  story.write_keys(0, 20, "old");
  story.run_for(seconds(2));
  story.keep_copy(1);
  story.write_keys(0, 10, "new");
  story.run_for(seconds(2));
  story.call(0, node::MigrationRequest{.paused = true});
  story.go_back(1);
  REQUIRE(story.run_until([&] { return story.repairs() == 1; }, seconds(10)));
  const auto moves = [&] { return story.node(0).metrics().partitions_moving > 0; };
  REQUIRE(story.run_until(moves, seconds(20)));
  const auto aborted = story.call(0, node::AbortRequest{});
  REQUIRE(aborted);
  REQUIRE_MESSAGE(std::holds_alternative<node::TextReply>(*aborted), heard(aborted));
  REQUIRE(story.run_until([&] { return story.repairs() == 2; }, seconds(20)));
  story.call(0, node::MigrationRequest{.paused = false});
  story.settle();
  for (size_t i = 0; i < 3; ++i) story.check_all(i);
}

TEST_CASE("old disk: the only daemon that saw the newer disk answers late") {
  OldDiskStory story(3);
  story.write(0, "k", "old");
  story.run_for(seconds(2));
  story.keep_copy(1);
  story.crash(2);
  story.write(0, "k", "new");
  story.crash(1);
  story.start(2);
  story.run_for(seconds(1));
  story.node(0).pause();
  story.go_back(1);
  story.run_for(milliseconds(500));
  story.node(0).resume();
  story.settle();
  CHECK(story.repairs() == 1);
  story.check_all(1);
}

TEST_CASE("old disk: healthy daemons that start together, or one after the other, are trusted") {
  OldDiskStory story(3);
  story.write(0, "k", "1");
  for (int round = 0; round < 5; ++round) {
    for (size_t i = 0; i < 3; ++i) story.crash(i);
    story.run_for(seconds(1));
    for (size_t i = 0; i < 3; ++i) {
      story.start(i);
      story.run_for(milliseconds(round * 500));
    }
    story.settle();
    story.check_all(0);
    story.write(1, "k", std::to_string(round));
  }
  CHECK(story.repairs() == 0);
}

TEST_CASE(
    "old disk: the only daemon that saw the newer disk was down, and tells it when it is back") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    OldDiskStory story(3, seed);
    story.write_keys(0, 20, "old");
    story.keep_copy(1);
    story.crash(2);
    story.write_keys(0, 10, "new");
    story.run_for(seconds(2));
    story.write(0, "k0", "new");  // syncs what n1 has seen of n2
    story.crash(0);
    story.start(2);
    story.go_back(1);
    story.run_for(seconds(5));
    // By now the disk has got further than n1 knows, in several starts.
    for (int k = 20; k < 60; ++k) story.write(k % 2 == 0 ? 1 : 2, "k" + std::to_string(k), "new");
    for (uint64_t restart = 0; restart < seed % 3; ++restart) {
      story.crash(1);
      story.start(1);
      story.run_for(seconds(5));
      story.write(1, "k60", std::to_string(restart));
    }

    story.start(0);
    CHECK(story.run_until([&] { return story.repairs() == 1; }, seconds(10)));
    story.settle();
    for (size_t i = 0; i < 3; ++i) story.check_all(i);
  }
}

TEST_CASE("old disk: it is noticed after more starts than its history holds") {
  OldDiskStory story(3);
  story.crash(2);
  story.keep_copy(1);
  story.write_keys(0, 20, "new");
  story.run_for(seconds(2));
  story.write(0, "k0", "new");  // syncs what n1 has seen of n2
  story.crash(0);
  story.go_back(1);
  for (int start = 0; start < 1200; ++start) {
    story.run_for(milliseconds(50));
    story.crash(1);
    story.start(1);
  }
  for (const size_t i : {0, 2}) story.start(i);
  CHECK(story.run_until([&] { return story.repairs() == 1; }, seconds(20)));
}

TEST_CASE("old disk: healthy daemons that are killed at any time are trusted by all that return") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    OldDiskStory story(3, seed);
    Random random(seed);
    for (int round = 0; round < 30; ++round) {
      const size_t i = random.below(3);
      story.node(i).running() ? story.crash(i) : story.start(i);
      story.run_for(random.between(milliseconds(1), milliseconds(3000)));
      story.put(random.below(3), "k", std::to_string(round));
    }
    for (size_t i = 0; i < 3; ++i) {
      if (!story.node(i).running()) story.start(i);
    }
    story.settle();
    CHECK(story.repairs() == 0);
  }
}

TEST_CASE(
    "old disk: whoever is down when one disk goes back, no acknowledged write is lost for good") {
  size_t repairs = 0;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    OldDiskStory story(3, seed);
    Random random(seed);
    bool has_copy = false;
    bool is_old = false;  // and not yet repaired
    size_t repaired = 0;
    for (int step = 0; step < 60; ++step) {
      const size_t i = random.below(3);
      if (story.repairs() > repaired) {
        repaired = story.repairs();
        is_old = has_copy = false;
      }
      switch (random.below(8)) {
        case 0:
          story.crash(i);
          break;
        case 1:
        case 2:
          story.start(i);
          break;
        case 3:
          if (is_old || has_copy) break;
          story.keep_copy(1);
          has_copy = true;
          break;
        case 4:
          if (is_old || !has_copy) break;
          story.go_back(1);
          is_old = true;
          break;
        default: {
          if (!story.node(i).running()) break;
          const std::string key = "k" + std::to_string(step);
          if (story.set(i, key, "v") == "OK") story.written[key] = "v";
        }
      }
      story.run_for(random.between(milliseconds(1), milliseconds(4000)));
    }
    for (size_t i = 0; i < 3; ++i) {
      if (!story.node(i).running()) story.start(i);
    }
    story.settle();
    story.run_for(seconds(400));  // until the copies have been compared
    for (size_t i = 0; i < 3; ++i) story.check_all(i);
    repairs += story.repairs();
  }
  CHECK(repairs > 10);
}

TEST_CASE("old disk: a copy from before a repair is noticed too") {
  OldDiskStory story(3);
  story.write(0, "k", "old");
  story.keep_copy(1);
  story.write(0, "k", "new");
  story.run_for(seconds(1));
  for (size_t repairs = 1; repairs <= 3; ++repairs) {
    story.go_back(1);
    CHECK(story.run_until([&] { return story.repairs() == repairs; }, seconds(10)));
    story.settle();
    story.check_all(1);
  }
}

TEST_CASE("old disk: it takes no write that is older than those it has lost") {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    OldDiskStory story(3, seed);
    story.write(0, "k", "old");
    story.keep_copy(1);
    // n3 misses a write whose version is ahead of its clock.
    story.isolate(2);
    story.node(0).wall().jump(5000);
    story.write(0, "k", "new");
    story.crash(1);
    story.copy_disk(story.daemons + 1, 1);
    story.heal_network();
    // Only n1 knows what n2 has lost, and tells it a second later.
    story.isolate(0);
    std::string answer;
    story.submit(2, put_request("k", "newest"), [&](const node::Reply* reply) {
      answer = reply == nullptr ? "(died)" : heard(*reply);
    });
    story.start(1);
    story.run_for(seconds(1));
    story.heal_network();
    story.node(0).wall().correct();
    CHECK(story.run_until([&] { return !answer.empty(); }, seconds(10)));
    story.settle();
    if (answer == "OK") CHECK(story.read(0, "k") == "newest");
  }
}

TEST_CASE("old disk: a daemon whose disk nobody can confirm serves no reads or writes") {
  OldDiskStory story(3);
  story.write(0, "k", "1");
  story.crash(0);
  story.isolate(0);
  story.start(0);
  node::RecordRequest get;
  get.key = "k";
  get.level = {.kind = node::Level::kOne};
  CHECK(refused(heard(story.call(0, get))));
  story.heal_network();
  story.settle();
  CHECK(heard(story.call(0, get)) == "1");
  CHECK(story.repairs() == 0);
}

TEST_CASE("old disk: a cluster of one has nobody to ask, and serves what it has") {
  OldDiskStory story(1);
  story.write(0, "k", "old");
  story.keep_copy(0);
  story.write(0, "k", "new");
  story.go_back(0);
  story.settle();
  CHECK(story.read(0, "k") == "old");
  CHECK(story.repairs() == 0);
}

TEST_CASE("old disk: two of three give up nothing until an operator accepts their losses") {
  OldDiskStory story(3);
  story.write_keys(0, 20, "old");
  story.keep_copy(1);
  story.keep_copy(2);
  story.write_keys(0, 20, "new");
  story.run_for(seconds(3));
  story.go_back(1);
  story.go_back(2);
  story.run_for(seconds(20));
  CHECK(story.repairs() == 0);
  CHECK(refused(story.read(0, "k0")));

  const auto accepted = story.call(0, node::AcceptLossRequest{"n2"});
  REQUIRE(accepted);
  CHECK(std::holds_alternative<node::TextReply>(*accepted));
  story.run_for(seconds(20));
  story.check_all(0);
  story.call(0, node::AcceptLossRequest{"n3"});
  story.settle();
  for (size_t i = 0; i < 3; ++i) story.check_all(i);
  // It stays accepted.
  story.crash(1);
  story.start(1);
  story.settle();
  CHECK(story.repairs() == 0);
}

TEST_CASE("old disk: who was told of a loss knows it when those who told are down") {
  OldDiskStory story(3);
  story.write(0, "k", "old");
  story.run_for(seconds(2));
  story.keep_copy(1);
  story.crash(2);
  story.write(0, "k", "new");
  story.go_back(1);
  story.run_for(seconds(1));  // n1 tells n2, and nobody can give it a copy
  story.crash(1);
  story.crash(0);
  story.start(1);
  story.start(2);
  story.run_for(seconds(5));
  CHECK(refused(story.read(2, "k")));
  story.start(0);
  story.settle();
  CHECK(story.repairs() == 1);
  story.check_all(1);
}

TEST_CASE("old disk: one of two keeps its store, and the other says that nothing is served") {
  OldDiskStory story(2);
  story.keep_copy(1);
  story.write_keys(0, 10, "new");
  story.run_for(seconds(2));
  story.go_back(1);
  story.run_for(seconds(20));
  CHECK(story.repairs() == 0);
  CHECK(story.node(0).metrics().partitions_unavailable == story.node(0).metrics().partitions);
  story.call(1, node::AcceptLossRequest{"n2"});
  story.settle();
  story.check_all(0);
  CHECK(story.node(0).metrics().partitions_unavailable == 0);
}

TEST_CASE(
    "old disk: a damaged copy of a member that runs gives up, and does not wait for its place") {
  OldDiskStory story(3);
  story.set_up_anew(3, true, "its store is damaged");
  story.node(3).rename("n2");
  story.start(3);
  CHECK(story.run_until([&] { return !story.node(3).running(); }, seconds(30)));
}

TEST_CASE("old disk: a loss that was accepted does not cover a later one") {
  OldDiskStory story(3);
  story.keep_copy(1);
  story.write_keys(0, 200, "old");
  story.run_for(seconds(2));
  story.crash(2);
  story.go_back(1);
  story.run_for(seconds(3));
  story.call(1, node::AcceptLossRequest{"n2"});
  story.run_for(seconds(1));
  story.keep_copy(1);
  story.go_back(1);
  story.run_for(seconds(3));
  story.write_keys(0, 10, "new");
  story.go_back(1);
  story.run_for(seconds(4));
  CHECK_FALSE(story.node(1).metrics().ready);
}

TEST_CASE("old disk: that of a replaced member stops, and does not wait for its own address") {
  OldDiskStory story(ClusterOptions{.spares = 3, .replication = 2});
  story.keep_copy(1);
  story.write_keys(0, 20, "new");
  story.go_back(1);
  REQUIRE(story.run_until([&] { return story.repairs() == 1; }, seconds(20)));
  story.settle();
  story.go_back(1);
  CHECK(story.run_until([&] { return !story.node(1).running(); }, seconds(30)));
}

}  // namespace
}  // namespace torc::sim::old_disk_test

// Stories of daemons that do not find each other where they were.
#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "tests/scenarios/old_disk_story.h"

namespace torc::sim::address_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("address: members that all moved find each other through the one they were told of") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    Story story(5, seed);
    story.form();
    CHECK(story.set(0, "k", "v") == "OK");
    for (size_t i = 0; i < 5; ++i) story.crash(i);
    for (size_t i = 0; i < 5; ++i) story.move(i, {Cluster::new_address(2)});
    for (size_t i = 0; i < 5; ++i) {
      story.start(i);
      story.run_for(milliseconds(700));
    }
    CHECK(story.run_until([&] { return story.settled(); }, seconds(10)));
    CHECK(story.read(4, "k") == "v");
    CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
  }
}

TEST_CASE("address: members that all moved find each other through one that has lost its store") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    OldDiskStory story(3, seed);
    story.write_keys(0, 20, "v");
    const std::vector<Address> homes{story.node(0).peer(), story.node(1).peer()};
    for (size_t i = 0; i < 3; ++i) story.crash(i);
    story.set_up_anew(2, true, "its store is lost");
    story.move(2, homes);
    for (const size_t i : {0, 1}) story.move(i, {Cluster::new_address(2)});
    for (size_t i = 0; i < 3; ++i) story.start(i);
    REQUIRE(story.run_until([&] { return story.node(2).metrics().has_its_data; }, seconds(90)));
    story.check_all(2);
  }
}

TEST_CASE("address: members that all moved find each other through an empty one that names them") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    OldDiskStory story(3, seed);
    story.write_keys(0, 20, "v");
    for (size_t i = 0; i < 3; ++i) story.crash(i);
    story.set_up_anew(2, true);
    story.move(2, {Cluster::new_address(0), Cluster::new_address(1)});
    for (const size_t i : {0, 1}) story.move(i, {Cluster::new_address(2)});
    for (const size_t i : {0, 1}) story.start(i);
    story.run_for(seconds(11 * (seed - 1)));  // they call their seed less and less often
    story.start(2);
    const auto is_done = [&] {
      return story.node(2).running() && story.node(2).metrics().has_its_data;
    };
    REQUIRE(story.run_until(is_done, seconds(90)));
    story.check_all(2);
  }
}

TEST_CASE("address: or through one that runs on a copy from before its last repair") {
  OldDiskStory story(3);
  story.keep_copy(2);
  story.write_keys(0, 20, "v");
  story.go_back(2);
  story.run_for(seconds(60));
  REQUIRE(story.repairs() == 1);
  for (const size_t i : {0, 1}) {
    story.crash(i);
    story.move(i, {story.node(2).peer()});
  }
  story.go_back(2);
  for (const size_t i : {0, 1}) story.start(i);
  story.run_for(seconds(60));
  story.check_all(0);
}

TEST_CASE("address: a cluster that has moved no longer calls where it was, and can move back") {
  Story story(3);
  story.form();
  const std::vector<Address> homes{story.node(0).peer(), story.node(1).peer(),
                                   story.node(2).peer()};
  const auto restart_all = [&](auto place) {
    for (size_t i = 0; i < 3; ++i) story.crash(i);
    for (size_t i = 0; i < 3; ++i) place(i);
    for (size_t i = 0; i < 3; ++i) story.start(i);
    CHECK(story.run_until([&] { return story.settled(); }, seconds(10)));
    story.run_for(seconds(3));
    CHECK(story.set(0, "k", "v") == "OK");
  };
  restart_all([&](size_t i) { story.move(i, {Cluster::new_address(2)}); });
  restart_all([&](size_t i) { story.node(i).set_join({}); });
  restart_all([&](size_t i) { story.node(i).move(homes[i], {}); });
}

TEST_CASE("address: members that keep moving onto each other's addresses meet through one seed") {
  // In seed 897 two members confirm each other's disks before they have gossiped.
  for (uint64_t seed = 870; seed <= 900; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    Story story(seed % 4 == 0 ? 5 : 3, seed);
    story.form();
    story.run_for(seconds(seed % 2 * 5));  // or else no starts are stored yet
    std::vector<Address> pool;
    for (size_t i = 0; i < story.size(); ++i)
      pool.insert(pool.end(), {story.node(i).peer(), Cluster::new_address(10 + i)});
    std::string moves;
    for (int round = 0; round < 4; ++round) {
      for (size_t i = 0; i < story.size(); ++i) {
        story.crash(i);
        story.move(i, {});  // out of the pool
      }
      std::ranges::shuffle(pool, random);
      const Address join = pool[random() % story.size()];
      moves += "\njoin " + join.to_string() + ", at";
      for (size_t i = 0; i < story.size(); ++i) {
        moves += " " + pool[i].to_string();
        story.node(i).move(pool[i], {join});
        story.start(i);
        story.run_for(seconds(random() % 3 * 5));
      }
      CAPTURE(moves);
      REQUIRE(story.run_until([&] { return story.settled(); }, seconds(60)));
      story.run_for(seconds(3));
      CHECK(story.set(0, "k", "v") == "OK");
    }
    CHECK(story.repairs() == 0);
  }
}

// n2 is let in while it is down. The founder, the only one whose address it knows, then dies.
TEST_CASE("address: a newcomer whose only contact has died is found by the other members") {
  Story story(5);
  story.start(0);
  story.run_for(milliseconds(100));
  for (size_t i = 1; i < 5; ++i) story.start(i);
  story.run_for(milliseconds(100));
  story.crash(1);
  REQUIRE(story.run_until([&] { return story.node(0).metrics().members_alive == 4; }, seconds(5)));
  REQUIRE(story.node(0).metrics().members_dead == 1);

  story.crash(0);
  story.start(1);
  CHECK(story.run_until([&] { return story.node(1).metrics().epoch > 0; }, seconds(60)));
  story.start(0);
  story.settle();
}

TEST_CASE("address: a newcomer that waits, and is restarted, still knows the other members") {
  Story story(4);
  for (size_t i = 0; i < 3; ++i) story.start(i);
  story.run_for(seconds(20));
  for (const size_t i : {1, 2}) story.crash(i);
  story.node(3).set_join({story.node(0).peer()});
  story.start(3);  // n1 tells it of the others, but has no majority
  story.run_for(seconds(2));
  for (const size_t i : {0, 3}) story.crash(i);
  for (const size_t i : {1, 2, 3}) story.start(i);
  CHECK(story.run_until([&] { return story.node(3).metrics().epoch > 0; }, seconds(60)));
}

TEST_CASE("address: a member that has missed a join does not refuse that member's replacement") {
  for (const char* const repairs : {"", "its store is lost"}) {
    CAPTURE(repairs);
    Story story(4);
    for (size_t i = 0; i < 3; ++i) story.start(i);
    story.run_for(seconds(20));
    story.crash(2);
    story.start(3);
    REQUIRE(story.run_until([&] { return story.node(3).metrics().has_its_data; }, seconds(90)));
    story.run_for(seconds(20));
    for (const size_t i : {0, 1, 3}) story.crash(i);
    story.set_up_anew(3, true, repairs);
    for (const size_t i : {2, 3}) story.start(i);
    story.run_for(seconds(30));
    REQUIRE(story.node(3).running());
    for (const size_t i : {0, 1}) story.start(i);
    story.settle();
    CHECK(story.node(3).running());
  }
}

TEST_CASE(
    "address: a member that was stopped, and is back on a disk that knows nobody, is called") {
  Story story(ClusterOptions{.seed = 1, .nodes = 3, .spares = 1});
  story.start(0);
  story.run_for(seconds(2));
  story.copy_disk(0, 3);
  for (const size_t i : {1, 2}) story.start(i);
  story.settle();
  story.crash(0);
  story.move(0, {});  // the others call the address of their --join anyway
  story.start(0);
  story.settle();
  REQUIRE(story.set(0, "k", "v") == "OK");
  story.run_for(seconds(2));
  story.node(0).stop();
  story.run_for(seconds(60));
  story.copy_disk(3, 0);
  story.start(0);
  CHECK(story.run_until([&] { return story.repairs() == 1; }, seconds(35)));
}

TEST_CASE("address: an old disk is noticed though the only member that knows has moved") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    OldDiskStory story(3, seed);
    story.write(0, "k", "old");
    story.run_for(seconds(2));
    story.keep_copy(2);
    for (const size_t i : {1, 0}) story.crash(i);
    story.move(0, {});
    story.start(0);
    story.run_for(seconds(15));
    story.write(0, "k", "new");
    story.run_for(seconds(2));
    story.crash(2);
    story.run_for(seconds(40 + seed));
    story.start(1);
    story.go_back(2);
    for (int tenth = 0; tenth < 50; ++tenth) {
      story.check_all(1, true);
      story.run_for(milliseconds(100));
    }
    CHECK(story.repairs() == 1);
  }
}

TEST_CASE("address: a member that starts finds one that has moved meanwhile within seconds") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    Story story(3, seed);
    story.form();
    for (const size_t i : {1, 2}) story.crash(i);
    story.move(2, {});
    story.start(2);
    story.run_for(seconds(4));
    story.crash(0);
    story.start(1);
    story.run_for(seconds(6));
    CHECK(story.node(1).metrics().members_alive == 2);
  }
}

TEST_CASE("address: two members that are killed and move at once learn each other's addresses") {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    Story story(4, seed);
    story.form();
    story.run_for(seconds(5));
    for (const size_t i : {0, 3}) story.crash(i);
    for (const size_t i : {0, 3}) {
      story.move(i, {story.node(2).peer()});
      story.start(i);
      story.run_for(milliseconds(40 * seed));
    }
    story.run_for(seconds(3));
    for (size_t k = 0; k < 16; ++k) {
      const node::RecordRequest get{std::to_string(k), {.kind = node::Level::kAll}};
      REQUIRE(heard(story.call(k % 2 * 3, get)) == "(nothing)");
    }
  }
}

TEST_CASE("address: a daemon that has moved asks for another copy when its repair is aborted") {
  OldDiskStory story(3);
  story.keep_copy(1);
  story.write_keys(0, 20, "new");
  story.run_for(seconds(2));
  story.call(0, node::MigrationRequest{.paused = true});
  story.crash(1);
  story.move(1, {story.node(0).peer()});
  story.go_back(1);
  const auto moves = [&] { return story.node(0).metrics().partitions_moving > 0; };
  for (const size_t repairs : {2, 3}) {
    REQUIRE(story.run_until(moves, seconds(30)));
    story.run_for(seconds(1));
    story.call(0, node::AbortRequest{});
    REQUIRE(story.run_until([&] { return story.repairs() == repairs; }, seconds(20)));
  }
  story.call(0, node::MigrationRequest{.paused = false});
  story.settle();
  story.check_all(1);
}

TEST_CASE("address: a copy from before its join, at a new address, repairs itself") {
  OldDiskStory story(3);
  story.write_keys(0, 20, "old");
  for (const size_t i : {0, 1, 2}) story.node(i).pause();
  story.set_up_anew(3, false);
  story.start(3);
  story.run_for(milliseconds(200));
  story.copy_disk(3, 4);
  for (const size_t i : {0, 1, 2}) story.node(i).resume();
  story.run_for(seconds(20));
  REQUIRE(story.node(3).metrics().has_its_data);
  story.write_keys(0, 20, "new");
  story.run_for(seconds(2));
  story.crash(3);
  story.copy_disk(4, 3);
  story.move(3, {story.node(0).peer()});
  story.run_for(seconds(20));
  story.start(3);
  REQUIRE(story.run_until([&] { return story.repairs() == 1; }, seconds(20)));
  REQUIRE(story.run_until(
      [&] { return story.node(3).running() && story.node(3).metrics().has_its_data; },
      seconds(60)));
  story.check_all(3);
}

TEST_CASE("address: members that all moved meet as soon as a name in --join has the new address") {
  Story story(3);
  story.form();
  const Address former = story.node(2).peer();
  for (size_t i = 0; i < 3; ++i) story.crash(i);
  story.move(0, {former});
  for (const size_t i : {1, 2}) story.move(i, {});  // the name had no address
  story.start_all();
  story.run_for(seconds(40));
  const std::string status = std::get<node::TextReply>(*story.call(0, node::StatusRequest{})).text;
  CHECK(status.contains("they must reach it at " + Cluster::new_address(0).to_string()));
  story.node(0).tell_seed_moved(former, Cluster::new_address(2));
  story.node(1).tell_seed_moved({}, Cluster::new_address(2));
  CHECK(story.run_until([&] { return story.settled(); }, seconds(10)));
}

TEST_CASE("address: a newcomer joins as soon as the name in its --join has an address") {
  Story story(4);
  for (size_t i = 0; i < 3; ++i) story.start(i);
  story.node(3).set_join({});
  story.node(3).set_join_names({"seed:7101"});
  story.start(3);
  story.run_for(seconds(90));
  REQUIRE(story.node(3).running());
  story.node(3).tell_seed_moved({}, story.node(0).peer());
  CHECK(story.run_until([&] { return story.node(3).metrics().has_its_data; }, seconds(90)));
}

TEST_CASE("address: members that all moved meet within seconds after a late start of their seed") {
  Story story(3);
  story.form();
  for (size_t i = 0; i < 3; ++i) story.crash(i);
  story.move(0, {});
  for (const size_t i : {1, 2}) {
    story.move(i, {Cluster::new_address(0)});
    story.start(i);
  }
  story.run_for(seconds(33));
  story.start(0);
  CHECK(story.run_until([&] { return story.settled(); }, seconds(6)));
}

}  // namespace
}  // namespace torc::sim::address_test

// Stories of losses that no daemon can make up for, and that an operator accepts: old copies of
// disks, and bad blocks.
#include <string>

#include "tests/scenarios/loss_story.h"

namespace torc::sim::accepted_loss_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("accepted loss: keys whose deletion the others have purged do not come back") {
  for (const uint32_t partitions : {4, 512}) {
    LossStory story(1, partitions);
    story.purge_behind_copies();
    story.crash(2);
    story.go_back(1);
    story.run_for(seconds(3));
    story.accept(0, 1);
    story.check_all(0);
    story.start(2);
    story.check_ending();
  }
}

TEST_CASE("accepted loss: a value that was purged does not replace its successor") {
  LossStory story(1);
  story.purge_behind_copies();
  for (size_t i = 0; i < 3; ++i) {  // they forget their promises
    story.crash(i);
    story.start(i);
    story.settle();
  }
  story.run_for(seconds(20));
  story.write(0, "k0", "successor");
  story.crash(2);
  story.go_back(1);
  story.run_for(seconds(3));
  story.accept(1, 1);
  story.check_all(1);
}

TEST_CASE("accepted loss: a daemon that is killed while it catches up goes on with it") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    LossStory story(seed);
    story.purge_behind_copies();
    story.crash(2);
    story.go_back(1);
    story.run_for(seconds(3));
    story.accept(seed % 2, 1);
    story.run_for(milliseconds(3) * (seed / 3));
    story.crash(1);
    story.start(1);
    story.run_for(seconds(3));
    story.check_all(1);
  }
}

TEST_CASE("accepted loss: the operator is told if the member has not heard of it") {
  LossStory story(1);
  story.purge_behind_copies();
  story.crash(2);
  story.go_back(1);
  story.run_for(seconds(3));
  story.crash(1);
  const auto reply = story.call(0, node::AcceptLossRequest{"n2"});
  CHECK(std::get<node::ErrorReply>(reply.value()).code == node::ErrorReply::kTimeout);
}

TEST_CASE("accepted loss: the only member that knows of the deletions returns later") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    LossStory story(seed);
    story.purge_behind_copies();
    REQUIRE(story.set(0, "other", "v") == "OK");  // syncs the purge
    story.go_back(1);
    story.go_back(2);
    story.run_for(seconds(3));
    story.crash(0);
    story.accept(1, 1);
    story.accept(2, 2);
    story.run_for(seconds(10));
    story.write(1, "meanwhile", "v");
    story.start(0);
    story.check_ending();
  }
}

TEST_CASE("accepted loss: another disk that is behind keeps what only it holds") {
  LossStory story(1);
  story.keep_copy(0);
  story.crash(1);
  story.write_keys(0, 20, "only at n1 and n3");
  story.keep_copy(2);
  REQUIRE(story.set(0, "lost", "v") == "OK");
  story.run_for(seconds(3));
  story.start(1);
  story.run_for(milliseconds(200));  // n2 hears how far the disks are
  story.go_back(0);
  story.go_back(2);
  story.run_for(seconds(3));
  story.accept(0, 0);
  story.run_for(seconds(10));
  story.crash(0);
  story.start(0);
  story.run_for(seconds(10));
  CHECK(story.repairs() == 0);
  story.accept(2, 2);
  story.run_for(seconds(60));
  story.check_ending();
}

TEST_CASE("accepted loss: a disk that is behind takes no copy from one that gave up bad blocks") {
  LossStory story(1);
  story.crash(1);
  story.write(0, "k7", "only at n1 and n3");
  story.keep_copy(2);
  REQUIRE(story.set(0, "lost", "v") == "OK");
  story.run_for(seconds(3));
  spoil_key(story, 0, "k7");
  story.go_back(2);
  story.read(0, "k7");
  story.crash(0);  // its hints for n2 end here
  story.start(0);
  story.start(1);
  story.run_for(seconds(3));
  story.read(0, "k7");
  story.run_for(seconds(10));
  story.accept(0, 0);
  story.run_for(seconds(30));
  CHECK(story.repairs() == 0);
  story.accept(2, 2);
  CHECK(story.run_until([&] { return story.repairs() == 1; }, seconds(120)));
  story.check_ending();
}

TEST_CASE("bad block: it is found though nobody reads or writes, and the daemon gets a copy") {
  LossStory story(1);
  spoil_key(story, 1, "k7");
  CHECK(story.run_until([&] { return story.repairs() == 1; }, seconds(400)));
  story.check_ending();
}

TEST_CASE("bad block: the store stays while the other voters do not reach each other") {
  LossStory story(1);
  story.separate(0, 2);
  story.run_for(seconds(20));
  story.crash(1);
  story.start(1);
  story.run_for(milliseconds(200));
  spoil_key(story, 1, "k7");
  story.read(1, "k7");
  story.run_for(seconds(40));
  REQUIRE(story.repairs() == 0);
  story.write(1, "new", "v");
  const auto status = std::get<node::TextReply>(*story.call(1, node::StatusRequest{})).text;
  CHECK(status.contains("mend the links between them"));
  story.network().mend_all();
  CHECK(story.run_until([&] { return story.repairs() == 1; }, seconds(60)));
  story.check_ending();
}

TEST_CASE("bad block: it is found beside a cut link, by the owner that reaches all") {
  for (int k = 0; k < 8; ++k) {
    CAPTURE(k);
    LossStory story(1, 64);
    story.crash(1);
    story.separate(1, 2);
    story.start(1);
    story.run_for(milliseconds(200));
    spoil_key(story, 1, "k" + std::to_string(k));
    story.run_for(seconds(45));
    const auto status = std::get<node::TextReply>(*story.call(0, node::StatusRequest{})).text;
    CHECK(status.contains("a part of the data is damaged"));
  }
}

TEST_CASE("bad block: a copy that meets one on a second disk goes on when that loss is accepted") {
  LossStory story(1);
  spoil_key(story, 1, "k7");
  spoil_key(story, 2, "k8");
  story.read(1, "k7");
  story.run_for(seconds(40));
  REQUIRE(story.repairs() == 1);
  REQUIRE(story.node(0).metrics().partitions_moving == 1);
  for (int look = 0; look < 20; ++look) {
    story.run_for(milliseconds(500));
    const auto status = story.call(0, node::StatusRequest{});
    REQUIRE(std::get<node::TextReply>(*status).text.contains("\"eta_s\":null"));
  }
  const auto advice = story.call(0, node::StatusRequest{});
  CHECK(std::get<node::TextReply>(*advice).text.contains("the former store of n2 may hold"));
  CHECK(heard(story.call(0, node::AcceptLossRequest{"n2"})).contains("has a new store"));
  story.accept(0, 2);
  CHECK(story.run_until([&] { return story.repairs() == 2; }, seconds(60)));
  story.check_ending();
}

TEST_CASE("bad block: with some in one partition of all disks, one after the other gets a copy") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    LossStory story(seed);
    story.purge_behind_copies();  // what a source leaves out must not count as purged
    for (size_t k = 20; k < 50; ++k) spoil_key(story, k % 3, "k" + std::to_string(k));
    for (size_t i = 0; i < 3; ++i) story.isolate(i);
    for (size_t i = 0; i < 3; ++i) {
      story.submit(i, get_request("k" + std::to_string(21 + i)), [](auto) {});
    }
    story.run_for(seconds(10));
    story.heal_network();
    story.run_for(seconds(40));
    REQUIRE(story.repairs() == 0);
    for (size_t i = 0; i < 3; ++i) {
      const auto status = story.call(i, node::StatusRequest{});
      CHECK(std::get<node::TextReply>(*status).text.contains("left in its lost-store.old"));
      story.accept(i, i);
    }
    CHECK(story.run_until([&] { return story.repairs() == 3; }, seconds(120)));
    story.check_ending();
  }
}

TEST_CASE("bad block: on the accepted disk, it neither loses other keys nor brings them back") {
  LossStory story(1);
  story.purge_behind_copies();
  story.crash(2);
  story.go_back(1);
  story.run_for(seconds(3));
  spoil_key(story, 1, "k30");
  story.written.erase("k30");
  story.accept(1, 1);
  story.check_all(1);
}

TEST_CASE(
    "bad block: the only up-to-date member hands on its writes before it gives up its store") {
  LossStory story(1);
  story.keep_copy(1);
  story.keep_copy(2);
  story.write_keys(0, 60, "new");
  story.run_for(seconds(3));  // no hints are left
  story.go_back(1);
  story.go_back(2);
  story.run_for(seconds(3));
  const auto partition_of = [&](const std::string& key) {
    return std::get<node::OwnersReply>(*story.call(0, node::OwnersRequest{key})).partition;
  };
  // A partition with a bad block cannot be compared.
  std::erase_if(story.written,
                [&](const auto& key) { return partition_of(key.first) == partition_of("k7"); });
  spoil_key(story, 0, "k7");
  story.read(0, "k7");
  story.run_for(seconds(5));  // it knows of the damage
  story.isolate(0);           // or the others would fetch its writes before they serve
  story.run_for(seconds(15));
  for (const size_t i : {1, 2}) story.accept(i, i);
  story.run_for(seconds(1));
  // So slow that the usual comparison has not ended when a copy can begin.
  for (const size_t i : {1, 2}) story.node(i).disk().config().slowdown = 300;
  story.heal_network();
  SUBCASE("the others stay") {}
  SUBCASE("the others restart meanwhile") {
    REQUIRE(
        story.run_until([&] { return story.node(0).metrics().healed_records > 0; }, seconds(60)));
    story.run_for(seconds(2));
    for (const size_t i : {1, 2}) story.node(i).stop();
    story.run_for(seconds(2));
    CHECK(story.repairs() == 0);
    for (const size_t i : {1, 2}) story.start(i);
  }
  CHECK(story.run_until([&] { return story.repairs() == 1; }, seconds(300)));
  for (const size_t i : {1, 2}) story.node(i).disk().config().slowdown = 1;
  story.check_ending();
}

TEST_CASE("bad block: one of two is advised to join anew only if the other has all its data") {
  for (const uint32_t replication : {1, 2}) {
    Story story(2, 1, replication);
    story.form();
    REQUIRE(story.set(0, "k", "v") == "OK");
    const auto owners = std::get<node::OwnersReply>(*story.call(0, node::OwnersRequest{"k"}));
    const size_t owner = owners.owners.at(0).name == "n1" ? 0 : 1;
    story.spoil(owner, owners.partition, "k");
    story.read(owner, "k");
    story.run_for(seconds(15));
    const auto status = std::get<node::TextReply>(*story.call(owner, node::StatusRequest{})).text;
    CHECK(status.contains("let it join with an empty directory") == (replication == 2));
    CHECK(status.contains("torc accept-loss") == (replication == 1));
  }
}

TEST_CASE("bad block: a cluster of one gets its advice at once") {
  Story story(1, 1, 1);
  story.form();
  REQUIRE(story.set(0, "k", "v") == "OK");
  spoil_key(story, 0, "k");
  story.read(0, "k");
  story.run_for(seconds(2));
  const auto status = std::get<node::TextReply>(*story.call(0, node::StatusRequest{})).text;
  CHECK(status.contains("torc export while it runs"));
}

TEST_CASE("bad block: it is found while the other of two members has an old disk") {
  for (const size_t old : {0, 1}) {
    const size_t damaged = 1 - old;
    OldDiskStory story(ClusterOptions{.seed = 1, .nodes = 2, .spares = 2, .partitions = 64});
    story.keep_copy(old);
    story.write_keys(0, 60, "v");
    const auto owners = std::get<node::OwnersReply>(*story.call(0, node::OwnersRequest{"k7"}));
    story.go_back(old);
    story.run_for(seconds(1));
    story.crash(damaged);
    story.start(damaged);
    story.spoil(damaged, owners.partition, "k7");
    story.run_for(seconds(20));
    const auto status = std::get<node::TextReply>(*story.call(old, node::StatusRequest{})).text;
    CHECK(status.contains("a part of the data is damaged"));
    CHECK_FALSE(status.contains("let it join with an empty directory"));
    CHECK_FALSE(status.contains("\"to_compare\":0"));
  }
}

TEST_CASE("bad block: two members that both have one are told to let a third join") {
  Story story(2, 1, 2);
  story.form();
  const std::string keys[] = {"k0", "k1"};
  for (const std::string& key : keys) REQUIRE(story.set(0, key, "v") == "OK");
  for (const size_t i : {0, 1}) spoil_key(story, i, keys[i]);
  for (const size_t i : {0, 1}) story.read(i, keys[i]);
  story.run_for(seconds(15));
  for (const size_t i : {0, 1}) story.call(i, node::AcceptLossRequest{"n" + std::to_string(i + 1)});
  story.run_for(seconds(15));
  const auto status = std::get<node::TextReply>(*story.call(0, node::StatusRequest{})).text;
  CHECK(status.contains("that takes a third member: let a daemon join"));
}

TEST_CASE("accepted loss: the disk that was given up is behind when it is found again") {
  LossStory story(1);
  story.keep_copy(1);
  story.write_keys(0, 200, "lost by n2");
  story.crash(1);
  story.start(1);  // its marks begin high
  story.run_for(seconds(10));
  story.crash(0);
  const Disk::Copy found = story.node(1).disk().copy();
  story.go_back(1);
  story.run_for(seconds(3));
  story.accept(1, 1);
  story.run_for(seconds(3));
  story.write(2, "k0", "new");
  story.run_for(seconds(2));
  story.crash(1);
  story.put_back(1, found);
  story.start(1);
  story.run_for(milliseconds(2500));
  CHECK_FALSE(story.node(1).metrics().ready);
  story.start(0);
  story.check_ending();
}

TEST_CASE("accepted loss: if no member could tell of one, it is found when they return") {
  LossStory story(1);
  story.purge_behind_copies();
  story.crash(0);
  story.crash(2);
  story.go_back(1);
  for (int times = 0; times < 2; ++times) {
    story.run_for(seconds(3));
    story.accept(1, 1);
    story.run_for(seconds(1));
    story.crash(1);
    story.start(1);
  }
  story.start(0);
  story.start(2);
  CHECK(story.run_until([&] { return story.repairs() == 1; }, seconds(60)));
  story.check_ending();
}

}  // namespace
}  // namespace torc::sim::accepted_loss_test

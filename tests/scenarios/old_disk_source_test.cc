// From whom a daemon on an old or damaged disk can expect a copy, and what it hands on before.
#include "tests/scenarios/move_story.h"
#include "tests/scenarios/old_disk_story.h"

namespace torc::sim::old_disk_source_test {
namespace {

using std::chrono::seconds;

TEST_CASE("old disk: it is not set aside on the word of a member that has stopped since") {
  OldDiskStory story(3);
  story.keep_copy(1);
  story.write_keys(0, 20, "new");
  story.run_for(seconds(3));
  story.crash(2);
  story.go_back(1);
  story.run_for(seconds(10));
  story.node(0).stop();
  story.start(2);
  story.run_for(seconds(20));
  CHECK(story.repairs() == 0);
  story.start(0);
  CHECK(story.run_until([&] { return story.repairs() == 1; }, seconds(60)));
}

TEST_CASE("old disk: the two other owners are healed while it waits") {
  OldDiskStory story(3);
  story.write_keys(0, 20, "old");
  story.keep_copy(1);
  story.keep_copy(2);
  story.write_keys(0, 20, "lost");
  story.run_for(seconds(3));
  SUBCASE("by a comparison") {}
  SUBCASE("with hints for one of them") {
    story.crash(1);
  }
  story.write_keys(0, 20, "new");
  story.run_for(seconds(3));
  story.go_back(1);
  story.go_back(2);
  story.run_for(seconds(20));
  REQUIRE(story.call(0, node::AcceptLossRequest{"n2"}));
  story.run_for(seconds(60));
  REQUIRE(story.repairs() == 0);
  CHECK(story.node(0).metrics().hints == 0);
  story.crash(0);
  for (const auto& [key, value] : story.written)
    CHECK(heard(story.call(1, node::RecordRequest{key, {node::Level::kOne}})) == value);
}

TEST_CASE("bad block: a store that is set aside first hands on what another owner cannot read") {
  OldDiskStory story(3);
  story.write_keys(0, 20, "old");
  story.crash(0);
  for (const char* key : {"k7", "k8"}) story.write(1, key, "new");
  const auto spoil = [&](size_t i, const std::string& key) {
    story.spoil(i, std::get<node::OwnersReply>(*story.call(1, node::OwnersRequest{key})).partition,
                key);
  };
  spoil(1, "k7");
  spoil(2, "k8");
  story.start(0);
  story.run_for(seconds(60));
  for (const char* member : {"n2", "n3"}) {
    if (story.repairs() < 2) story.call(0, node::AcceptLossRequest{member});
    story.run_for(seconds(60));
  }
  CHECK(story.repairs() == 2);
  story.check_all(0);
}

TEST_CASE("bad block: with one on two disks in the same partition, what either can read is kept") {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    CAPTURE(seed);
    OldDiskStory story(ClusterOptions{.seed = seed, .spares = 3, .partitions = 4});
    story.write_keys(0, 20, "old");
    const auto partition_of = [&](const std::string& key) {
      return std::get<node::OwnersReply>(*story.call(1, node::OwnersRequest{key})).partition;
    };
    const uint32_t partition = partition_of("k7");
    std::vector<std::string> keys;  // more than are salvaged at once, with the last seed
    for (int k = 0; keys.size() < (seed == 8 ? 1500 : 6); ++k) {
      if (const std::string key = "s" + std::to_string(k); partition_of(key) == partition)
        keys.push_back(key);
    }
    story.crash(0);
    for (const std::string& key : keys) story.write(1, key, "new");
    for (size_t k = 0; k < keys.size(); k += keys.size() / 6) {
      story.spoil(1 + k / (keys.size() / 6) % 2, partition, keys[k]);
    }
    story.start(0);
    story.run_for(seconds(60));
    for (const char* member : {seed % 2 == 0 ? "n2" : "n3", seed % 2 == 0 ? "n3" : "n2"}) {
      if (story.repairs() < 2) story.call(0, node::AcceptLossRequest{member});
      story.run_for(seconds(60));
    }
    CHECK(story.repairs() == 2);
    story.check_all(0);
  }
}

TEST_CASE("bad block: when a compaction has met it, the status soon tells in which partition") {
  OldDiskStory story(1);
  story.write_keys(0, 20, "v");
  story.run_for(seconds(200));  // all partitions have been read since their last write
  story.spoil(0, std::get<node::OwnersReply>(*story.call(0, node::OwnersRequest{"k7"})).partition,
              "k7");
  story.node(0).disk().compact();
  CHECK(story.run_until(
      [&] { return story.node(0).metrics().service.contains("some keys cannot be read"); },
      seconds(30)));
}

TEST_CASE("bad block: a store that is needed for a quorum is not set aside without an operator") {
  OldDiskStory story(ClusterOptions{.nodes = 3, .replication = 2});
  story.write_keys(0, 60, "v");
  const auto owners = std::get<node::OwnersReply>(*story.call(0, node::OwnersRequest{"k7"}));
  const std::string name = owners.owners.at(0).name;
  const auto damaged = static_cast<size_t>(name.back() - '1');
  story.spoil(damaged, owners.partition, "k7");
  story.read(damaged, "k7");
  story.run_for(seconds(60));
  REQUIRE(story.repairs() == 0);
  story.written.erase("k7");
  story.check_all(0);
  const auto status = std::get<node::TextReply>(*story.call(0, node::StatusRequest{})).text;
  CHECK(status.contains("while all keys are served: torc replication 3"));
  CHECK(status.contains("are not served: torc accept-loss " + name));

  SUBCASE("a third copy") {
    plan_and_commit(story, 0, {.replication = 3});
    for (int i = 0; i < 40 && story.repairs() == 0; ++i) {
      story.check_all((damaged + 1) % 3);
      story.run_for(seconds(3));
    }
  }
  SUBCASE("an accepted loss") {
    story.call(damaged, node::AcceptLossRequest{name});
  }
  CHECK(story.run_until([&] { return story.repairs() == 1 && story.settled(); }, seconds(120)));
  story.written["k7"] = "v";
  story.check_all(0);
}

TEST_CASE("bad block: the store stays while its copy would have to wait") {
  bool is_full = false;
  SUBCASE("for a resume") {}
  SUBCASE("for room") {
    is_full = true;
  }
  OldDiskStory story(3);
  const auto hold_copies = [&](bool holds) {
    if (is_full) return story.node(1).tell_disk_space({holds ? 0 : 50ull << 30, 100ull << 30});
    story.call(0, node::MigrationRequest{.rate = {}, .paused = holds});
  };
  story.write_keys(0, 20, "v");
  hold_copies(true);
  story.run_for(seconds(2));
  story.spoil(1, std::get<node::OwnersReply>(*story.call(0, node::OwnersRequest{"k7"})).partition,
              "k7");
  story.read(1, "k7");
  story.run_for(seconds(60));
  REQUIRE(story.repairs() == 0);
  const auto status = std::get<node::TextReply>(*story.call(0, node::StatusRequest{})).text;
  CHECK(status.contains(is_full ? "wait: free space" : "wait: torc migration --resume"));
  hold_copies(false);
  CHECK(story.run_until([&] { return story.repairs() == 1 && story.settled(); }, seconds(120)));
  story.check_all(1);
}

}  // namespace
}  // namespace torc::sim::old_disk_source_test

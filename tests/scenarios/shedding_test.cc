// Expired values give up their bytes at each owner alone, and garbage goes in bulk.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "storage/keys/key_codec.h"
#include "storage/records/record.h"
#include "tests/scenarios/expiry_story.h"
#include "tests/sim/copies.h"

namespace torc::sim::shedding_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

struct SheddingStory : ExpiryStory {
  explicit SheddingStory(node::RuleSet rules = {})
      : ExpiryStory(ClusterOptions{.partitions = 4, .rules = rules}) {}

  // "value", "marker", "tombstone" or "nothing"
  std::string held(size_t i, const std::string& key) {
    const auto owners = std::get<node::OwnersReply>(*call(0, node::OwnersRequest{key}));
    node(i).disk().sweep();
    const auto stored = node(i).disk().read(storage::data_key(owners.partition, key));
    if (!stored) return "nothing";
    const auto record = storage::RecordView::parse(*stored);
    return record->is_shed ? "marker" : record->tombstone ? "tombstone" : "value";
  }
  void run_call(size_t i, const Words& words) {
    REQUIRE_FALSE(std::holds_alternative<node::ErrorReply>(*call(i, call_request(words))));
  }
  // The key is deleted and purged, but n3 dies before it has done that.
  void purge_without_n3(const std::string& key) {
    REQUIRE(heard(del(0, key)) == "OK");
    const auto has_purged = [&](size_t i) { return node(i).metrics().purged_records > 0; };
    run_for(seconds(25));
    node(2).disk().config().sync_slowdown = 1000;
    REQUIRE(run_until([&] { return has_purged(0) && has_purged(1); }, minutes(2)));
    node(2).disk().config().loses_last_batch = true;
    crash(2);
    node(2).disk().config().recover();
    run_for(seconds(10));
    REQUIRE(held(2, key) == "tombstone");
    REQUIRE(held(0, key) != "tombstone");
  }
  // The value of n1 has expired, and shed its bytes. n2 has it with a longer lifetime; n3 is gone.
  void renew_without_n1(const std::string& key) {
    set_for(1, key, 5000);
    run_for(milliseconds(100));
    isolate(0);
    run_call(1, {"PEXPIRE", key, std::to_string(kHourMs)});
    switch_off(2);
    crash(1);  // before it has stored what n1 has missed
    REQUIRE(run_until([&] { return held(0, key) == "marker"; }, minutes(2)));
    heal_network();
    start(1);
    const auto serve = [&] {
      return node(0).metrics().is_useful() && node(1).metrics().is_useful();
    };
    REQUIRE(run_until(serve, minutes(1)));
    REQUIRE(held(0, key) == "marker");
  }
  // As if the time of n1 alone had been ahead. n2 has the same write with its bytes; n3 is gone.
  void shed_early_at_n1(const std::string& key) {
    set_for(1, key, kHourMs);
    run_for(seconds(1));
    const auto owners = std::get<node::OwnersReply>(*call(0, node::OwnersRequest{key}));
    crash(0);
    Disk::Copy disk = node(0).disk().copy();
    for (storage::Mutation& stored : disk) {
      if (stored.key != storage::data_key(owners.partition, key)) continue;
      storage::RecordView record = *storage::RecordView::parse(*stored.value);
      record.value = {};
      record.is_shed = true;
      stored.value = storage::encode(record);
    }
    node(0).disk().restore(disk);
    start(0);
    settle();
    crash(2);
    REQUIRE(held(0, key) == "marker");
  }
};

TEST_CASE("shedding: with an owner dead, expired values leave markers, which go when it is back") {
  SheddingStory story;
  REQUIRE(story.set(0, "plain", "older") == "OK");
  story.run_for(seconds(1));
  story.crash(2);
  story.set_for(0, "plain", 1000);
  story.run_call(0, {"SET", "lock", "mine", "NX", "PX", "1000"});
  story.set_for(0, "alive", kHourMs);
  story.run_for(seconds(40));
  for (const size_t i : {0, 1}) {
    CHECK(story.held(i, "plain") == "marker");
    CHECK(story.held(i, "lock") == "marker");
    CHECK(story.held(i, "alive") == "value");
  }
  story.start(2);
  story.settle();
  story.check_all("plain", "(nothing)");
  story.check_all("lock", "(nothing)");
  story.run_for(minutes(2));
  CHECK(compare_copies(story, {"plain", "lock"}, true) == "");
}

TEST_CASE("shedding: a read does not write the bytes back over a marker") {
  SheddingStory story;
  story.crash(2);
  story.set_for(0, "k", 1000);
  story.run_for(seconds(40));
  REQUIRE(story.held(0, "k") == "marker");  // n2 has not compacted
  CHECK(story.read(1, "k") == "(nothing)");
  CHECK(story.held(0, "k") == "tombstone");  // n3 might hold a renewal
}

TEST_CASE("shedding: it goes on while all partitions move") {
  SheddingStory story;
  REQUIRE(story.call(0, node::MigrationRequest{.rate = {}, .paused = true}));
  story.crash(2);
  story.run_for(seconds(12));
  story.set_up_anew(2, true);
  story.start(2);
  story.run_for(seconds(5));
  REQUIRE(story.node(0).metrics().partitions_moving == 4);
  story.set_for(0, "k", 1000);
  story.run_for(seconds(30));
  CHECK(story.held(0, "k") == "marker");
}

TEST_CASE("shedding: a value that was renewed without one owner lives on") {
  SheddingStory story;
  story.renew_without_n1("k");
  SUBCASE("for a read") {
    CHECK(story.read(0, "k") == "v");
  }
  SUBCASE("for a write") {
    story.run_call(0, {"APPEND", "k", "+"});
    CHECK(story.read(1, "k") == "v+");
  }
}

TEST_CASE("rules: prefer-bytes: a value that one owner has shed too early lives on") {
  for (const bool keeps : {true, false}) {
    for (const size_t asked : {0, 1}) {
      SheddingStory story(keeps ? node::RuleSet()
                                : node::RuleSet::all_but(node::Rule::kPreferBytes));
      story.shed_early_at_n1("k");
      CHECK((story.read(asked, "k") == "v") == keeps);
    }
  }
}

TEST_CASE("purging: an owner that has missed a purge makes up for it") {
  SheddingStory story;
  story.set_for(0, "k", kHourMs);
  story.purge_without_n3("k");
  story.start(2);
  story.settle();
  story.run_for(minutes(1));
  CHECK(compare_copies(story, {"k"}, true) == "");
  CHECK(story.node(0).metrics().partitions_to_compare == 0);
}

TEST_CASE("purging: a deletion that one owner keeps hides no later write") {
  SheddingStory story;
  story.run_call(0, {"SETNX", "k", "v"});
  story.purge_without_n3("k");
  REQUIRE(story.set(0, "other", "syncs the purge") == "OK");
  for (const size_t i : {0, 1}) {  // they forget their promises
    story.crash(i);
    story.start(i);
  }
  story.run_for(seconds(20));
  REQUIRE(story.set(0, "k", "later") == "OK");
  story.crash(1);
  story.start(2);
  story.run_for(seconds(20));
  CHECK(story.read(2, "k") == "later");
}

TEST_CASE("purging: it keeps up in a partition that is written without a pause") {
  Story story(ClusterOptions{.partitions = 1});
  story.form();
  story.node(2).disk().config().sync_slowdown = 50;  // so it always lacks the newest writes
  int written = 0;
  for (const Instant end = story.now() + minutes(3); story.now() < end;
       story.run_for(milliseconds(20)))
    REQUIRE(heard(story.call(0, put_request(std::to_string(written++), "v", 2000))) == "OK");
  CHECK(story.node(0).metrics().purged_records > written * 2 / 3);
}

TEST_CASE("purging: a partition that is never at rest is healed once, not again and again") {
  Story story(ClusterOptions{.partitions = 1});
  story.form();
  story.node(2).disk().config().sync_slowdown = 50;
  int written = 0;
  const auto write_for = [&](Duration time) {
    for (const Instant end = story.now() + time; story.now() < end; story.run_for(milliseconds(2)))
      story.submit(0, put_request(std::to_string(written++), "v", 2000), [](const node::Reply*) {});
  };
  write_for(seconds(1));
  story.submit(0, node::RepairRequest{}, [](const node::Reply*) {});
  write_for(seconds(30));
  for (size_t i = 0; i < story.size(); ++i)
    CHECK(story.node(i).metrics().partitions_to_compare == 0);
}

TEST_CASE("scan: expired keys cost no round trip of their own") {
  Story story(ClusterOptions{.partitions = 4});
  story.form();
  for (int k = 0; k < 2000; ++k)
    REQUIRE(heard(story.call(0, put_request(std::to_string(k), "v", 100))) == "OK");
  REQUIRE(story.set(0, "kept", "v") == "OK");
  story.run_for(seconds(1));
  const uint64_t reads = story.node(0).metrics().replica_reads;
  node::ScanRequest scan;
  scan.count = 10;
  const auto range = std::get<node::ScanReply>(*story.call(0, scan));
  CHECK(range.keys == std::vector<std::string>{"kept"});
  CHECK(range.cursor == 0);
  CHECK(story.node(0).metrics().replica_reads - reads < 10);
}

}  // namespace
}  // namespace torc::sim::shedding_test

// Stories of deleted values that come back without a rule of purging (base/shared/purge_fence.h).
// That of equal-garbage is in repair_test.cc.
#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <string>

#include "tests/scenarios/write_story.h"

namespace torc::sim::purge_rule_test {
namespace {

using node::Rule;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kA = WriteStory::kA, kB = WriteStory::kB, kC = WriteStory::kC;
constexpr size_t kX = WriteStory::kX, kY = WriteStory::kY, kZ = WriteStory::kZ;

// A deletion is old enough once the fence has taken its next step, within a second.
constexpr node::RepairConfig kPurgesOnRequest{
    .pass_interval = hours(1), .pass_delay = hours(1), .purge_age = {}, .purge_hold = {}};

uint32_t partition_of(WriteStory& story, const std::string& key) {
  return story.newest_view()->partition_of(key);
}

void purge(WriteStory& story, const std::string& key) {
  const auto is_purged = [&] {
    return std::ranges::all_of(WriteStory::Members{kA, kB, kC}, [&](size_t owner) {
      return story.node(owner).metrics().purged_records > 0;
    });
  };
  story.run_for(seconds(1));
  story.call(kA, node::RepairRequest{partition_of(story, key)});
  REQUIRE(story.run_until(is_purged, seconds(10)));
}

// A misses the deletion, which the disks of B and C are still syncing when the copies are compared.
// So all seem to hold the value, and the same garbage: the deletion of a neighbour.
TEST_CASE("purge rules: a deletion on its way to the disk would be purged before all have it") {
  const auto tell = [](WriteStory& story) {
    std::string neighbour = "n";
    while (partition_of(story, neighbour) != partition_of(story, "k")) neighbour += "n";
    story.prepare("k", "v");
    REQUIRE(story.run(kX, delete_request(neighbour)) == "OK");
    story.run_for(milliseconds(50));

    std::set<size_t> syncing;
    story.delay_if(kX, [&](size_t owner, const Entry& entry) {
      if (owner == kA || syncing.contains(owner)) return true;
      if (!carries_record(entry.head.verb)) return false;
      syncing.insert(owner);
      DiskConfig& disk = story.node(owner).disk().config();
      disk.sync_min = disk.sync_max = seconds(3);
      story.queue().after(milliseconds(1), [&disk] { disk = {}; });
      return false;
    });
    const auto deleted = story.begin(kX, delete_request("k"));
    story.run_for(milliseconds(50));
    purge(story, neighbour);
    return Answers{story.await(deleted), story.run_without({kC}, kZ, get_request("k"))};
  };
  check_needed(Rule::kCloseFirst, {"OK, (nothing)", "OK, v"}, tell, kPurgesOnRequest);
}

// The read finds that C lacks the value. Its repair arrives after the deletion has been purged.
TEST_CASE("purge rules: a late repair would bring back a value whose deletion was purged") {
  const auto tell = [](WriteStory& story) {
    REQUIRE(story.run_without({kC}, kY, put_request("k", "v")) == "OK");
    story.delay_stores(kX, {kC});
    const std::string seen = story.run(kX, node::RecordRequest{"k", {node::Level::kAll}});
    const std::string deleted = story.run(kZ, delete_request("k"));
    purge(story, "k");
    story.let_pass(kX);
    story.run_for(milliseconds(50));
    return Answers{seen, deleted, story.run_without({kA}, kZ, get_request("k"))};
  };
  check_needed(Rule::kFenceRepairs, {"v, OK, (nothing)", "v, OK, v"}, tell, kPurgesOnRequest);
}

}  // namespace
}  // namespace torc::sim::purge_rule_test

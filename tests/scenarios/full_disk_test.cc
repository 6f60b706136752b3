// Queues on disks that are full, or that return errors.
#include <doctest/doctest.h>

#include <string>

#include "tests/scenarios/write_story.h"
#include "tests/sim/refusal_check.h"

namespace torc::sim::full_disk_test {
namespace {

using node::Rule;

constexpr size_t kA = WriteStory::kA, kB = WriteStory::kB, kC = WriteStory::kC;
constexpr size_t kX = WriteStory::kX;
constexpr node::DiskSpace kEmptyDisk{.free = uint64_t{1} << 40, .total = uint64_t{1} << 40};

// Two owners have so many sixteenths of their reserve left.
void fill_two_disks(WriteStory& story, uint64_t sixteenths) {
  for (const size_t i : {kB, kC})
    story.node(i).tell_disk_space({kEmptyDisk.reserve() / 16 * sixteenths, kEmptyDisk.total});
}

std::string answer_to(WriteStory& story, node::Request request) {
  const auto reply = story.call(kX, std::move(request));
  const auto* const error = std::get_if<node::ErrorReply>(&*reply);
  return error != nullptr && error->code == node::ErrorReply::kDiskFull ? "DISKFULL"
                                                                        : heard_of(reply);
}

std::string answer_to(WriteStory& story, const Words& words) {
  return answer_to(story, node::Request(call_request(words)));
}

std::string run_script(WriteStory& story, const std::string& script) {
  return answer_to(story, request_on({"jobs", "lock"}, {script_step(script, {"jobs", "lock"})}));
}

TEST_CASE("full disks: refused pops take no job, and the check notices if they do") {
  Rule rule = Rule::kWriteBackFirst;
  DiskTrouble trouble = DiskTrouble::kErrors;
  SUBCASE("disks that return errors") {}
  SUBCASE("disks without any space") {
    rule = Rule::kRoomFirst;
    trouble = DiskTrouble::kNoSpace;
  }
  SUBCASE("disks below their reserve") {
    rule = Rule::kRoomFirst;
    trouble = DiskTrouble::kFull;
  }
  for (const bool has_rule : {true, false}) {
    CAPTURE(has_rule);
    // Jobs are lost only where the coordinators happen to ask the sound owner first.
    std::string findings;
    for (uint64_t seed = 1; seed <= 4; ++seed) {
      WriteStory story(has_rule ? node::RuleSet() : node::RuleSet::all_but(rule));
      check_refusals(story, trouble, Random(seed));
      findings += story.verdict().message();
    }
    CHECK_MESSAGE(findings.empty() == has_rule, findings);
  }
}

TEST_CASE("full disks: what adds no data is served, until deletions stop working") {
  WriteStory story;
  Words push{"RPUSH", "jobs"};
  for (int job = 0; job < 200; ++job) push.push_back(std::to_string(job));
  REQUIRE(answer_to(story, push) == "200");
  story.prepare("k", "v");
  story.prepare("other", "v");

  fill_two_disks(story, 5);
  CHECK(answer_to(story, {"RPUSH", "jobs", "more"}) == "DISKFULL");
  CHECK(answer_to(story, put_request("k", "new")) == "DISKFULL");
  CHECK(answer_to(story, {"EXPIRE", "k", "100"}) == "1");
  // So many pops need checkpoints of the list's pages, too.
  for (int job = 0; job < 150; ++job)
    REQUIRE(answer_to(story, {"LPOP", "jobs"}) == std::to_string(job));
  CHECK(answer_to(story, calls_on({"jobs", "taken"}, {{"RPOPLPUSH", "jobs", "taken"}})) == "199");
  CHECK(answer_to(story, calls_on({"k", "taken"}, {{"DEL", "k", "taken"}})) == "2");
  CHECK(answer_to(story, calls_on({"jobs"}, {{"LPOP", "jobs"}, {"RPUSH", "jobs", "more"}})) ==
        "DISKFULL");

  fill_two_disks(story, 3);
  CHECK(answer_to(story, {"LPOP", "jobs"}) == "DISKFULL");
  CHECK(answer_to(story, delete_request("other")) == "DISKFULL");

  for (const size_t i : {kB, kC}) story.node(i).tell_disk_space(kEmptyDisk);
  CHECK(story.run_without({kC}, kX, call_request({"LLEN", "jobs"})) == "49");
  CHECK(story.read(kX, "other") == "v");
  CHECK(answer_to(story, {"RPUSH", "jobs", "more"}) == "50");
}

TEST_CASE(
    "full disks: a script that begins by taking a job may write, while half the reserve lasts") {
  const std::string take =
      "local job = redis.call('LPOP', KEYS[1]) "
      "redis.call('SET', KEYS[2], job) return job";
  const std::string renew = "return redis.call('SET', KEYS[2], 'a', 'PX', 100000)";
  const std::string add = "redis.pcall('RPUSH', KEYS[1], 'd') return redis.call('DEL', KEYS[2])";
  WriteStory story;
  REQUIRE(answer_to(story, {"RPUSH", "jobs", "a", "b", "c"}) == "3");
  fill_two_disks(story, 9);
  CHECK(run_script(story, renew) == "DISKFULL");
  CHECK(run_script(story, take) == "a");
  CHECK(run_script(story, renew) == "OK");
  CHECK(run_script(story, add) == "DISKFULL");
  CHECK(answer_to(story, {"DELEX", "lock", "IFEQ", "a"}) == "1");
  fill_two_disks(story, 7);
  CHECK(run_script(story, take) == "DISKFULL");
  CHECK(answer_to(story, {"LRANGE", "jobs", "0", "-1"}) == "b c");
}

TEST_CASE("full disks: a value that is too large for them is refused before it is stored") {
  constexpr node::DiskSpace kSmallDisk{.free = 50 << 20, .total = 200 << 20};
  const std::string large(5 << 20, 'v');
  // Whichever two owners are asked first, the third has last told that it has room.
  for (const size_t roomy : {kA, kB, kC}) {
    CAPTURE(roomy);
    WriteStory story({}, ClusterOptions().promise_slots, std::chrono::hours(1),
                     node::kSmallBytesMax);
    REQUIRE(answer_to(story, put_request("k", "small")) == "OK");
    story.run_for(std::chrono::seconds(1));
    for (const size_t i : {kA, kB, kC})
      story.node(i).tell_disk_space(i == roomy ? kEmptyDisk : kSmallDisk);
    const uint64_t stored = story.node(roomy).metrics().replica_merges;
    CHECK(answer_to(story, put_request("k", large)) == "DISKFULL");
    CHECK(story.node(roomy).metrics().replica_merges == stored);

    // Nor does the lack of room count that an owner has told earlier, if it answers in time.
    for (const size_t i : {kA, kB, kC}) story.node(i).disk().config().outliers = 0;
    story.network().config().latency_max = story.network().config().latency_min;
    story.node((roomy + 1) % 3).tell_disk_space(kEmptyDisk);
    CHECK(answer_to(story, put_request("k", large)) == "OK");
  }
}

TEST_CASE("full disks: a write waits for a late owner on whose room it depends") {
  WriteStory story;
  REQUIRE(answer_to(story, {"RPUSH", "jobs", "a"}) == "1");
  story.prepare("k", "v");
  story.node(kB).tell_disk_space({kEmptyDisk.reserve() / 2, kEmptyDisk.total});
  std::string expected = "2";
  SUBCASE("it has room") {}
  SUBCASE("it has none any more") {
    story.node(kC).tell_disk_space({kEmptyDisk.reserve() / 2, kEmptyDisk.total});
    expected = "nothing has happened";
  }
  story.delay_all(kX, {kC});
  CHECK(answer_to(story, delete_request("k")) == "OK");  // the other owners take a deletion
  const uint64_t stored = story.node(kA).metrics().replica_merges;
  const auto push = story.begin(kX, call_request({"RPUSH", "jobs", "b"}));
  story.run_for(std::chrono::milliseconds(800));
  CHECK(push->empty());
  CHECK(story.node(kA).metrics().replica_merges == stored);
  const std::string answer = story.finish(kX, push);
  CHECK_MESSAGE(answer.contains(expected), answer);
}

TEST_CASE("full disks: one of them keeps its reserve while the other owners have room") {
  WriteStory story;
  REQUIRE(answer_to(story, {"RPUSH", "jobs", "a", "b", "c"}) == "3");
  story.node(kA).tell_disk_space({kEmptyDisk.reserve() / 2, kEmptyDisk.total});
  story.read(kA, "jobs");  // its coordinator hears of that
  story.run_for(std::chrono::seconds(1));
  const uint64_t stored = story.node(kA).metrics().replica_merges;
  CHECK(story.run(kA, call_request({"RPUSH", "jobs", "d"})) == "4");
  CHECK(story.run(kA, call_request({"LPOP", "jobs"})) == "a");
  CHECK(story.node(kA).metrics().replica_merges == stored);
}

}  // namespace
}  // namespace torc::sim::full_disk_test

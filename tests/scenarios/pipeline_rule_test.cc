// For each rule of pipelines (daemon/node/coordinator/README.md) a story, as in write_rule_test.cc.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/scenarios/write_story.h"

namespace torc::sim::pipeline_rule_test {
namespace {

using node::Rule;
using std::chrono::milliseconds;

constexpr size_t kX = WriteStory::kX, kY = WriteStory::kY;
const std::string kJob = "job";

TEST_CASE("pipeline rules: a key that is stored before all are held would show too early") {
  check_needed(
      Rule::kHoldAll, {"(nothing), (nothing), OK", "1, (nothing), OK"}, [](WriteStory& story) {
        story.delay_key(kX, kJob);
        const auto sent = story.begin_all(kX, {put_request(kJob, "1"), put_request("ready", "1")});
        story.run_for(milliseconds(50));
        return std::vector{story.read(kY, "ready"), story.read(kY, kJob),
                           story.finish(kX, sent[0])};
      });
}

TEST_CASE("pipeline rules: a large store would outlast the doubt about a restarted holder") {
  const auto tell = [](WriteStory& story) {
    story.delay_if(kX, [](size_t owner, const Entry& entry) {
      return owner == WriteStory::kC && entry.key == kJob && !carries_record(entry.head.verb);
    });
    story.network().config().stream_bytes_per_ms = 400;
    const auto sent = story.begin_all(
        kX, {put_request(kJob, std::string(4'000'000, 'v')), put_request("ready", "1")});
    story.run_for(milliseconds(100));
    story.crash(WriteStory::kB);
    story.start(WriteStory::kB);
    story.run_for(Cluster::kRequestTimeout + milliseconds(1000));
    story.delay_all(kY, {WriteStory::kA});
    std::vector seen{story.read(kY, "ready"), story.read(kY, kJob)};
    story.run_for(4 * Cluster::kRequestTimeout);
    seen.push_back(*sent[0]);
    return seen;
  };
  check_needed(Rule::kDoubtRestarted, {"1, (nothing), TIMEOUT", "1, (nothing), OK"}, tell,
               ClusterOptions().promise_slots, std::chrono::hours(1), node::kSmallBytesMax);
}

TEST_CASE("pipeline rules: a store that is late would follow a read that has missed it") {
  Rule rule = Rule::kReadsWait;
  SUBCASE("since the read has not waited") {}
  SUBCASE("since it runs again") {
    rule = Rule::kRetryUnderHold;
  }
  check_needed(rule, {"1, (nothing), TIMEOUT", "1, (nothing), OK"}, [](WriteStory& story) {
    story.delay_stores_of(kX, kJob);
    const auto sent = story.begin_all(kX, {put_request(kJob, "1"), put_request("ready", "1")});
    story.run_for(milliseconds(50));
    return std::vector{story.read(kY, "ready"), story.read(kY, kJob), story.finish(kX, sent[0])};
  });
}

TEST_CASE("pipeline rules: a read waits for a store that is on its way") {
  WriteStory story;
  story.delay_stores_of(kX, kJob);
  const auto sent = story.begin_all(kX, {put_request(kJob, "1"), put_request("ready", "1")});
  story.run_for(milliseconds(50));
  CHECK(story.read(kY, "ready") == "1");
  const auto job = story.begin(kY, get_request(kJob));
  story.run_for(milliseconds(100));
  CHECK(story.finish(kX, sent[0]) == "OK");
  CHECK(story.await(job) == "1");
}

TEST_CASE("pipeline rules: SET NX would fail for a key that was gone before the SET ahead of it") {
  const auto tell = [](WriteStory& story, const std::string& job, const std::string& lock) {
    story.prepare(lock, "taken");
    story.delay_key(kX, job);
    const auto sent = story.begin_all(kX, {put_request(job, "1"), setnx_request(lock, "mine")});
    story.run_for(milliseconds(20));
    story.node(kX).pause();
    story.run_for(milliseconds(50));
    Answers heard{story.run(kY, put_request(lock, "free")), story.read(kY, job)};
    story.let_pass(kX);
    story.run_for(milliseconds(50));
    story.node(kX).resume();
    heard.push_back(story.await(sent[0]));
    heard.push_back(story.await(sent[1]));
    return heard;
  };
  check_needed(Rule::kCheckUnchanged, {"OK, (nothing), OK, TIMEOUT", "OK, (nothing), OK, 0"},
               [&](WriteStory& story) {
                 // By chance X looks at its timers before its messages, and then cuts the group.
                 Answers heard;
                 for (int i = 0; i < 20 && (i == 0 || heard.back() == "(returned)"); ++i)
                   heard = tell(story, kJob + std::to_string(i), "lock" + std::to_string(i));
                 return heard;
               });
}

TEST_CASE("pipeline rules: slow syncs beside a rival cost no TIMEOUT") {
  WriteStory story;
  for (const size_t owner : {WriteStory::kA, WriteStory::kB, WriteStory::kC}) {
    DiskConfig& disk = story.node(owner).disk().config();
    disk.sync_min = disk.sync_max = milliseconds(600);
    disk.outliers = 0;  // one would outlast a request
  }
  for (int round = 0; round < 100; ++round) {
    const auto sent = story.begin_all(kX, {put_request(kJob, "1"), put_request("ready", "1")});
    story.run_for(std::chrono::microseconds(20) * round);
    const auto rival = story.begin(kY, put_request(kJob, "2"));
    CHECK(story.await(sent[0]) == "OK");
    CHECK(story.await(rival) == "OK");
    story.run_for(std::chrono::seconds(2));
  }
}

TEST_CASE("pipeline rules: it is cut before a key that is 250 ms later than the fastest one") {
  // After a stall, the batch's first timer fires before any key has been answered.
  for (const int stall_ms : {0, 40}) {
    CAPTURE(stall_ms);
    WriteStory story;
    const auto owners = {WriteStory::kA, WriteStory::kB, WriteStory::kC};
    story.delay_key(kX, "late");
    for (const size_t owner : owners) story.node(owner).pause();
    const auto sent = story.begin_all(kX, {put_request(kJob, "1"), put_request("late", "1")});
    story.run_for(milliseconds(stall_ms));
    for (const size_t owner : owners) story.node(owner).resume();
    story.run_for(milliseconds(240));
    CHECK(sent[0]->empty());
    CHECK(sent[1]->empty());
    story.run_for(milliseconds(30));
    CHECK(*sent[1] == "(returned)");
    CHECK(story.await(sent[0]) == "OK");
  }
}

TEST_CASE("pipeline rules: a later read would show an earlier state") {
  check_needed(Rule::kSteadyReads, {"new, (returned)", "new, old"}, [](WriteStory& story) {
    for (const std::string& key : {kJob, std::string("other")}) story.prepare(key, "old");
    story.read(kX, "other");  // it has heard how many writes the owners have had
    story.delay_key(kX, kJob);
    const auto sent = story.begin_all(kX, {get_request(kJob), get_request("other")});
    story.run_for(milliseconds(20));
    story.prepare("other", "new");
    story.prepare(kJob, "new");
    return std::vector{story.finish(kX, sent[0]), story.await(sent[1])};
  });
}

}  // namespace
}  // namespace torc::sim::pipeline_rule_test

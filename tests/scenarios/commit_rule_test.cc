// The commit in one sync (daemon/node/coordinator/README.md): what it gives, and a story for each
// of its rules, as in write_rule_test.cc.
#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "storage/keys/placed_keys.h"
#include "storage/transactions/intent.h"
#include "tests/scenarios/transaction_story.h"
#include "tests/sim/copies.h"

namespace torc::sim::commit_rule_test {
namespace {

using node::Rule;
using node::Verb;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kA = WriteStory::kA, kB = WriteStory::kB, kC = WriteStory::kC;
constexpr size_t kX = WriteStory::kX, kY = WriteStory::kY, kZ = WriteStory::kZ;

// Its intents are no parcels.
struct SmallStory : WriteStory {
  SmallStory()
      : WriteStory({}, ClusterOptions().promise_slots, std::chrono::hours(1),
                   node::kSmallBytesMax) {}
};

node::Request increment_both() {
  return calls_on({"a", "b"}, {{"INCR", "a"}, {"INCR", "b"}});
}

void slow_syncs_to(Story& story, Duration time) {
  for (size_t i = 0; i < story.size(); ++i) {
    DiskConfig& disk = story.node(i).disk().config();
    disk.sync_min = disk.sync_max = time;
  }
}

TEST_CASE("commit: a transaction is answered after one sync, also right behind another") {
  SmallStory story;
  slow_syncs_to(story, milliseconds(20));
  std::vector<Duration> times;
  for (int count = 1; count <= 40; ++count) {
    const Instant began = story.now();
    const auto answer = story.begin(kX, increment_both());
    while (answer->empty()) story.run_for(milliseconds(1));
    CHECK(*answer == std::to_string(count) + " " + std::to_string(count));
    times.push_back(story.now() - began);
  }
  // Some wait behind a sync of the daemons' own state.
  std::ranges::sort(times);
  CHECK(times[times.size() * 2 / 3] < milliseconds(30));
}

TEST_CASE("commit: busy keys are written once for each turn, and nothing is left in the end") {
  SmallStory story;
  size_t rewritten = 0;
  size_t intended = 0;
  size_t answered = 0;
  const Instant end = story.now() + milliseconds(500);
  std::function<void(size_t)> go_on = [&](size_t i) {
    story.submit(i, increment_both(), [&, i](const node::Reply* reply) {
      CHECK(std::holds_alternative<node::StepsReply>(*reply));
      ++answered;
      if (story.now() < end) go_on(i);
    });
  };
  for (const size_t i : {kX, kY, kZ}) {
    story.delay_if(i, [&](size_t, const Entry& entry) {
      intended += entry.key == "a" && entry.head.verb == Verb::kIntend ? 1 : 0;
      rewritten += entry.key == "a" && entry.head.verb == Verb::kRewrite ? 1 : 0;
      return false;
    });
    go_on(i);
  }
  story.run_for(milliseconds(450));
  for (const size_t owner : {kA, kB, kC}) {
    const auto stored = story.node(owner).disk().read(
        storage::data_key(story.newest_view()->partition_of("a"), "a"));
    const storage::RecordView record = *storage::RecordView::parse(stored.value());
    std::string unused;
    const auto counted = record.lock.empty() ? record : storage::resolved("a", record, "", unused);
    CHECK(std::stoul(std::string(counted.value)) > answered / 2);
  }
  story.run_for(seconds(1));
  CHECK(answered > 50);
  CHECK(rewritten * 10 < intended);
  CHECK(story.read(kY, "b") == std::to_string(answered));
  CHECK(find_leftover(story).empty());
}

// X has answered, and dies before its decision. Only the notices of "b" arrive, if any.
std::string answer_and_die(WriteStory& story, bool notices_b) {
  const std::string done = story.await(stall(story, set_both("new"), [=](const Entry& entry) {
    return entry.head.verb == Verb::kRewrite ||
           (entry.head.verb == Verb::kNotice && (entry.key == "a" || !notices_b));
  }));
  story.crash(kX);
  return done;
}

TEST_CASE("commit rules: one that was answered before its decision would count as aborted") {
  check_needed(Rule::kRecoverByIntents, {"OK, new, new", "OK, old, old"}, [](WriteStory& story) {
    return Answers{answer_and_die(story, false), story.read(kY, "a"), story.read(kY, "b")};
  });
}

TEST_CASE("commit rules: recovery would miss an intent that was replaced on a notice") {
  check_needed(Rule::kProveCommit, {"OK, OK, new", "OK, OK, old"}, [](WriteStory& story) {
    return Answers{answer_and_die(story, true), story.set(kY, "b", "next"), story.read(kZ, "a")};
  });
}

TEST_CASE("commit rules: or one whose successor was replaced") {
  check_needed(Rule::kKeepProof, {"OK, OK, OK, new", "OK, OK, OK, old"}, [](WriteStory& story) {
    return Answers{answer_and_die(story, true), story.set(kY, "b", "next"),
                   story.set(kY, "b", "last"), story.read(kZ, "a")};
  });
}

TEST_CASE("commit rules: or one that was resolved before the decision") {
  check_needed(Rule::kDecideThenResolve, {"OK, new, new", "OK, old, new"}, [](WriteStory& story) {
    const std::string done = story.await(stall(story, set_both("new"), [](const Entry& entry) {
      return entry.key != "b" &&
             (entry.head.verb == Verb::kRewrite || entry.head.verb == Verb::kNotice);
    }));
    story.crash(kX);
    return Answers{done, story.read(kY, "a"), story.read(kY, "b")};
  });
}

TEST_CASE("commit rules: or one that a weak write hides") {
  check_needed(Rule::kDecideUnderWeak, {"OK, OK, new", "OK, OK, old"}, [](WriteStory& story) {
    const std::string done =
        story.await(stall(story, set_both("new"), [](size_t owner, const Entry& entry) {
          return owner == kC || entry.head.verb == Verb::kRewrite ||
                 entry.head.verb == Verb::kNotice;
        }));
    story.crash(kX);
    auto weak = std::get<node::PutRequest>(put_request("b", "weak"));
    weak.level = {node::Level::kOne};
    return Answers{done, story.run_without({kA, kB}, kY, weak),
                   story.run_without({kA}, kZ, get_request("a"))};
  });
}

// Only A has the intent on "b", and Y finds it there.
WriteStory::Answer stall_at_minority(WriteStory& story, node::Request request) {
  story.delay_if(kY,
                 [](size_t owner, const Entry& entry) { return owner == kC && entry.key == "b"; });
  return stall(story, std::move(request), [](size_t owner, const Entry& entry) {
    return owner != kA && entry.head.verb == Verb::kIntend && entry.key == "b";
  });
}

TEST_CASE("commit rules: an intent that recovery has found at one owner could be lost") {
  check_needed(Rule::kFenceEach, {"new, new", "new, old"}, [](WriteStory& story) {
    stall_at_minority(story, set_both("new"));
    story.crash(kX);
    return Answers{story.read(kY, "a"), story.run_without({kA}, kZ, get_request("b"))};
  });
}

TEST_CASE("commit rules: one that recovery has committed would run again") {
  check_needed(Rule::kAbortIsDecided, {"oldx, oldx", "oldx, oldxx"}, [](WriteStory& story) {
    const auto late = stall_at_minority(
        story, calls_on({"a", "b"}, {{"APPEND", "a", "x"}, {"APPEND", "b", "x"}}));
    const std::string first = story.read(kY, "a");
    story.let_pass(kY);
    story.run_for(milliseconds(50));
    story.finish(kX, late);
    return Answers{first, story.read(kZ, "a")};
  });
}

std::set<size_t> owners_of(Story& story, const std::string& key) {
  const node::Reply reply = *story.call(0, node::OwnersRequest{key});
  std::set<size_t> owners;
  for (const auto& owner : std::get<node::OwnersReply>(reply).owners)
    owners.insert(std::stoul(owner.name.substr(1)) - 1);
  return owners;
}

TEST_CASE("commit rules: an abort by a flush would show old values where that is not known") {
  for (const bool has_rule : {true, false}) {
    CAPTURE(has_rule);
    Story story(ClusterOptions{
        .nodes = 7,
        .repair = {.pass_interval = seconds(1), .pass_delay = seconds(1)},
        .rules = has_rule ? node::RuleSet() : node::RuleSet::all_but(Rule::kDecideAfterFlush)});
    story.form();
    story.run_for(seconds(10));
    const std::set<size_t> first = owners_of(story, "a");  // of the decision, too
    std::string key;
    std::set<size_t> both;
    for (int n = 0; both.size() < 6; ++n) {
      both = owners_of(story, key = "b" + std::to_string(n));
      both.insert_range(first);
    }
    size_t other = 0;
    while (both.contains(other)) ++other;
    const std::set<size_t> second = owners_of(story, key);
    REQUIRE(story.set(other, key, "old") == "OK");
    for (const size_t i : second) {
      story.node(i).set_loses_notices(true);
      story.node(i).set_deaf(true);
    }
    story.submit(other, calls_on({"a", key}, {{"MSET", "a", "new", key, "new"}}),
                 [&](const node::Reply* reply) {
                   CHECK(heard_of(*reply) == "OK");
                   story.queue().after({}, [&] { story.crash(other); });
                 });
    story.run_for(milliseconds(100));
    story.submit(*first.begin(), node::FlushRequest{}, [](const node::Reply*) {});
    story.run_for(seconds(20));
    const std::string seen = story.read(*second.begin(), key);
    CHECK((has_rule ? refused(seen) : seen == "old"));
  }
}

}  // namespace
}  // namespace torc::sim::commit_rule_test

// FLUSHDB and FLUSHALL: an epoch that hides all older records (daemon/node/epochs/README.md).
#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <vector>

#include "tests/scenarios/write_story.h"

namespace torc::sim::flush_test {
namespace {

using node::FlushRequest;
using node::Rule;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kA = WriteStory::kA, kB = WriteStory::kB, kC = WriteStory::kC;
constexpr size_t kX = WriteStory::kX, kY = WriteStory::kY, kZ = WriteStory::kZ;

struct FlushStory : Story {
  explicit FlushStory(ClusterOptions options = {.nodes = 3}) : Story(std::move(options)) {
    form();
    for (int i = 0; i < 40; ++i) REQUIRE(set(0, "key" + std::to_string(i), "v") == "OK");
  }
  size_t count_keys(size_t i) {
    return std::get<node::ScanReply>(*call(i, node::KeysRequest{"*", {}})).keys.size();
  }
  std::string flush(size_t i, FlushRequest request = {}) { return heard(call(i, request)); }
};

node::Request flush_incr(const std::string& key) {
  return calls_on({key}, {{"INCR", key}});
}

TEST_CASE_FIXTURE(FlushStory,
                  "flush: all keys are gone at the answer, also for who has missed it") {
  crash(2);
  CHECK(flush(0) == "OK");
  CHECK(set(0, "key1", "new") == "OK");
  crash(1);
  start(2);
  run_for(seconds(3));
  CHECK(count_keys(2) == 1);
  CHECK(read(2, "key1") == "new");
  CHECK(read(2, "key2") == "(nothing)");
}

TEST_CASE_FIXTURE(FlushStory, "flush: it stays after a restart of all, and writes no record") {
  const uint64_t merges = node(1).metrics().replica_merges;
  CHECK(flush(0) == "OK");
  CHECK(node(1).metrics().replica_merges == merges);
  for (size_t i = 0; i < size(); ++i) crash(i);
  for (size_t i = 0; i < size(); ++i) start(i);
  settle();
  CHECK(count_keys(1) == 0);
}

TEST_CASE_FIXTURE(FlushStory, "flush: that of one database leaves the others") {
  const std::string other = storage::stored_key(3, "key1");
  REQUIRE(set(0, other, "other") == "OK");
  CHECK(flush(1, {.database = 3}) == "OK");
  CHECK(read(2, other) == "(nothing)");
  CHECK(count_keys(2) == 40);
  REQUIRE(set(0, other, "again") == "OK");
  CHECK(flush(1, {.database = 0}) == "OK");
  CHECK(read(2, other) == "again");
  CHECK(count_keys(2) == 0);
}

TEST_CASE_FIXTURE(FlushStory, "flush: without a majority it is refused, and never happens") {
  crash(1);
  crash(2);
  run_for(seconds(3));
  CHECK(refused(flush(0)));
  run_for(seconds(1));
  start(1);
  start(2);
  settle();
  run_for(seconds(10));
  CHECK(count_keys(0) == 40);
}

TEST_CASE_FIXTURE(FlushStory, "flush: at level all it waits for every owner") {
  crash(2);
  CHECK(flush(0, {.level = {node::Level::kAll}}) == "TIMEOUT");
  start(2);
  settle();
  CHECK(flush(0, {.level = {node::Level::kAll}}) == "OK");
}

TEST_CASE_FIXTURE(FlushStory, "flush: those of several daemons at once happen once each") {
  const uint64_t epoch = node(0).metrics().epoch;
  size_t done = 0;
  for (size_t i = 0; i < size(); ++i)
    submit(i, FlushRequest{}, [&](const node::Reply* reply) { done += heard(*reply) == "OK"; });
  REQUIRE(run_until([&] { return done == size(); }, seconds(5)));
  run_for(seconds(10));
  CHECK(node(0).metrics().epoch == epoch + size());
}

TEST_CASE("flush: a member without data or vote has another propose it") {
  FlushStory story({.nodes = 4, .dataless = 1});
  CHECK(story.flush(3) == "OK");
  CHECK(story.count_keys(3) == 0);
}

TEST_CASE("flush: the flushed keys do not reach a new owner, and the later ones do") {
  WriteStory story;
  story.prepare("old", "v");
  REQUIRE(story.run(kX, FlushRequest{}) == "OK");
  story.prepare("new", "v");
  plan_and_commit(story, kA,
                  {.weights = {{"n1", 0}, {"n2", 0}, {"n3", 0}, {"n4", 1}, {"n5", 1}, {"n6", 1}}});
  story.settle();
  CHECK(story.read(kA, "old") == "(nothing)");
  CHECK(story.read(kA, "new") == "v");
}

TEST_CASE("flush: a write that has read before it carries nothing over") {
  WriteStory story;
  story.prepare("k", "41");
  const auto late = story.begin_and_stall(kX, flush_incr("k"));
  REQUIRE(story.run(kY, FlushRequest{}) == "OK");
  CHECK(story.finish(kX, late) == "42");
  CHECK(story.read(kZ, "k") == "(nothing)");
}

TEST_CASE("flush: a command that comes after it does not join a write from before") {
  WriteStory story;
  story.prepare("k", "100");
  std::vector<pb::Envelope> promises;
  story.node(kX).set_sieve([&](const pb::Envelope& message) {
    if (message.has_batch_reply()) promises.push_back(message);
    return message.has_batch_reply() || message.has_topology() || message.has_flush_order();
  });
  const auto before = story.begin(kX, flush_incr("k"));
  story.run_for(milliseconds(20));
  const std::vector<pb::Envelope> early = promises;
  REQUIRE(story.run(kY, FlushRequest{}) == "OK");
  const auto after = story.begin(kX, flush_incr("k"));
  story.run_for(milliseconds(1));
  story.node(kX).set_sieve([](const pb::Envelope& message) { return message.has_topology(); });
  for (const pb::Envelope& message : early) story.node(kX).hand_over(message);
  story.run_for(milliseconds(100));
  story.node(kX).set_sieve([](const pb::Envelope&) { return false; });
  story.await(before);
  CHECK(story.await(after) == "TIMEOUT");
}

TEST_CASE("flush: that of another database lets a transaction go on") {
  WriteStory story;
  const auto late =
      story.begin_and_stall(kX, calls_on({"a", "b"}, {{"INCR", "a"}, {"INCR", "b"}}), {kA, kB});
  const auto reads = [&] {
    uint64_t sum = 0;
    for (const size_t owner : {kA, kB, WriteStory::kC})
      sum += story.node(owner).metrics().replica_reads;
    return sum;
  };
  const uint64_t before = reads();
  REQUIRE(story.run(kY, FlushRequest{.database = 5}) == "OK");
  CHECK(story.finish(kX, late) == "1 1");
  // A new try would ask two owners for both keys. One that was late may yet be asked by the first.
  CHECK(reads() - before < 4);
}

TEST_CASE("flush: one that only its dead proposer has accepted never happens") {
  FlushStory story;
  std::optional<size_t> proposer;
  for (size_t i = 0; i < story.size(); ++i) {
    story.node(i).set_sieve([&](const pb::Envelope& message) {
      if (message.agreement().kind() != pb::Agreement::ACCEPT) return false;
      for (size_t from = 0; from < story.size(); ++from) {
        if (message.sender() == story.node(from).peer().to_bytes()) proposer = from;
      }
      return true;
    });
  }
  story.submit(0, FlushRequest{}, [](const node::Reply*) {});
  story.run_for(milliseconds(200));
  REQUIRE(proposer);
  for (size_t i = 0; i < story.size(); ++i) {
    story.crash(i);
    story.node(i).set_sieve([](const pb::Envelope&) { return false; });
    if (i != proposer) story.start(i);
  }
  story.run_for(seconds(30));
  story.start(*proposer);
  story.settle();
  story.run_for(seconds(10));
  CHECK(story.count_keys(*proposer) == 40);
}

TEST_CASE("flush: a SET that it has overtaken counts as before it") {
  WriteStory story;
  const auto late = story.begin_and_stall(kX, put_request("k", "10"));
  REQUIRE(story.run(kY, FlushRequest{}) == "OK");
  CHECK(story.run(kY, flush_incr("k")) == "1");
  CHECK(story.finish(kX, late) == "OK");
  CHECK(story.read(kZ, "k") == "1");
}

TEST_CASE("flush: a transaction that has asked before it runs again behind it") {
  WriteStory story;
  story.prepare("a", "41");
  const auto late =
      story.begin_and_stall(kX, calls_on({"a", "b"}, {{"INCR", "a"}, {"INCR", "b"}}), {kA, kB});
  REQUIRE(story.run(kY, FlushRequest{}) == "OK");
  CHECK(story.finish(kX, late) == "1 1");
}

TEST_CASE("flush: it ends the WATCH of an absent key that was written in between") {
  WriteStory story;
  const auto watching = [&] {
    const auto read = std::get<node::RecordReply>(*story.get(kX, "k"));
    node::Request request = flush_incr("k");
    pb::StepList& watch = std::get<node::StepsRequest>(request).command;
    watch.set_is_watched(true);
    watch.set_watched_at(read.read_at);
    watch.set_watched_flush(read.flush);
    return request;
  };
  const node::Request before = watching();
  story.prepare("k", "v");
  REQUIRE(story.run(kY, FlushRequest{}) == "OK");
  CHECK(story.run(kX, before) == "changed");
  CHECK(story.run(kX, watching()) == "1");
}

TEST_CASE("flush: a kept write from before it is not handed over") {
  WriteStory story;
  auto kept = std::get<node::PutRequest>(node::Request(put_request("k", "v")));
  REQUIRE(story.run(kY, FlushRequest{}) == "OK");
  const auto read = std::get<node::RecordReply>(*story.get(kX, "k"));
  kept.kept_under = storage::Version{read.read_at, NodeId{1}};
  for (const uint64_t flush : {uint64_t{0}, read.flush}) {
    kept.kept_flush = flush;
    CHECK(story.run(kX, kept) == "OK");
    CHECK(story.read(kZ, "k") == (flush == 0 ? "(nothing)" : "v"));
  }
}

// Two owners and the reader vote, but do not hear of the decision.
TEST_CASE("flush rules: were it answered early, owners that lag would still serve the keys") {
  check_needed(Rule::kFlushIsHeld, {"TIMEOUT, old", "OK, old"}, [](WriteStory& story) {
    story.prepare("k", "old");
    const auto view = story.newest_view();
    const membership::Topology& topology = view->topology();
    const std::string proposer = topology.find(membership::voters(topology).front())->name();
    const size_t reader = proposer == "n6" ? kY : kZ;
    for (const size_t i : {proposer == "n2" ? kA : kB, proposer == "n3" ? kA : kC, reader})
      story.node(i).set_sieve([](const pb::Envelope& message) { return message.has_topology(); });
    const auto flushed = story.begin(kX, FlushRequest{});
    return Answers{story.await(flushed), story.read(reader, "k")};
  });
}

// Y builds on the store that only A has, and then the other owners refuse that store.
TEST_CASE("flush rules: a retry that ran again behind it would count twice") {
  check_needed(Rule::kUnknownAfterFlush, {"2, 3, OK, TIMEOUT, (nothing)", "2, 3, OK, 1, 1"},
               [](WriteStory& story) {
                 const auto late = story.begin_and_stall(kX, flush_incr("k"), {kB, kC});
                 story.run_for(milliseconds(200));
                 return Answers{story.run_without({kC}, kY, flush_incr("k")),
                                story.run(kZ, flush_incr("k")), story.run(kZ, FlushRequest{}),
                                story.finish(kX, late), story.read(kZ, "k")};
               });
}

}  // namespace
}  // namespace torc::sim::flush_test

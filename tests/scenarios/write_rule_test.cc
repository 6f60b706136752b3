// For each rule of the write path (daemon/node/coordinator/README.md) a story: what its clients
// hear with the rule, and what no single Redis could tell them without it.
#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "storage/common/hlc.h"
#include "tests/scenarios/move_story.h"
#include "tests/scenarios/write_story.h"

namespace torc::sim::write_rule_test {
namespace {

using node::Rule;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kA = WriteStory::kA, kB = WriteStory::kB, kC = WriteStory::kC;
constexpr size_t kX = WriteStory::kX, kY = WriteStory::kY, kZ = WriteStory::kZ;

// A restart puts the hybrid clocks ahead of the time, and X does not hear how that of Y goes on.
TEST_CASE("write rules: a SET that did not ask would lose to an earlier one") {
  check_needed(Rule::kBlindAsks, {"OK, OK, second", "OK, OK, first"}, [](WriteStory& story) {
    story.set(kY, "other", "v");
    story.crash(kY);
    story.start(kY);
    REQUIRE(story.run_until([&] { return story.node(kY).metrics().ready; }, seconds(3)));
    story.prepare("other", "v");
    story.node(kX).set_sieve(
        [](const pb::Envelope& message) { return !message.has_batch_reply(); });
    for (int i = 0; i < 10; ++i) story.set(kY, "other", "v");
    return Answers{story.set(kY, "k", "first"), story.set(kX, "k", "second"), story.read(kZ, "k")};
  });
}

TEST_CASE("write rules: a store that passed a promise would count twice to one") {
  check_needed(Rule::kPromiseStores, {"1, 2", "1, 1"}, [](WriteStory& story) {
    const auto late = story.begin_and_stall(kX, incr_request("k"));
    return Answers{story.run(kY, incr_request("k")), story.finish(kX, late)};
  });
}

TEST_CASE("write rules: a SET that passed a promise would be lost") {
  check_needed(Rule::kPromiseBlind, {"1, OK, 10", "1, OK, 1"}, [](WriteStory& story) {
    const auto late = story.begin_and_stall(kX, put_request("k", "10"));
    return Answers{story.run(kY, incr_request("k")), story.finish(kX, late), story.read(kZ, "k")};
  });
}

TEST_CASE("write rules: what a read has from one owner, the next read could miss") {
  check_needed(Rule::kReadAgreed, {"new, new", "new, old"}, [](WriteStory& story) {
    story.prepare("k", "old");
    story.leave_with(kA, kX, put_request("k", "new"));
    return Answers{story.run_without({kC}, kY, get_request("k")),
                   story.run_without({kA}, kZ, get_request("k"))};
  });
}

// Any other record that too few owners hold is written back before a command builds on it.
node::Request weak_put(const std::string& key, const std::string& value) {
  node::Request request = put_request(key, value);
  std::get<node::PutRequest>(request).level = {node::Level::kOne};
  return request;
}

TEST_CASE("write rules: SET NX would fail for a value that nobody can read") {
  check_needed(Rule::kStoreUnlessAgreed, {"0, first", "0, (nothing)"}, [](WriteStory& story) {
    story.leave_with(kA, kX, weak_put("k", "first"));
    return Answers{story.run_without({kC}, kY, setnx_request("k", "second")),
                   story.run_without({kA}, kZ, get_request("k"))};
  });
}

// Y builds on the store that only A has, and then the other owners refuse that store.
TEST_CASE("write rules: a retry that did not look for itself would count twice") {
  check_needed(Rule::kFindInLog, {"2, 1, 2", "2, 3, 3"}, [](WriteStory& story) {
    const auto late = story.begin_and_stall(kX, incr_request("k"), {kB, kC});
    const std::string second = story.run_without({kC}, kY, incr_request("k"));
    story.let_pass(kY);
    return Answers{second, story.finish(kX, late), story.read(kZ, "k")};
  });
}

// The write of X is read, and replaced by a SET. Only then do the other owners refuse its store.
Answers overwrite_before_retry(WriteStory& story, node::Request request) {
  const auto late = story.begin_and_stall(kX, std::move(request), {kB, kC});
  const std::string seen = story.run_without({kC}, kY, get_request("k"));
  story.let_pass(kY);
  story.run_for(milliseconds(2500));  // until then a SET would keep the log
  return {seen, story.set(kY, "k", "10"), story.read(kY, "k"), story.finish(kX, late),
          story.read(kZ, "k")};
}

TEST_CASE("write rules: a SET that ran again would bring back what was overwritten") {
  check_needed(Rule::kFindBase, {"1, OK, 10, OK, 10", "1, OK, 10, OK, 1"}, [](WriteStory& story) {
    return overwrite_before_retry(story, put_request("k", "1"));
  });
}

TEST_CASE("write rules: an INCR that ran again after a SET would happen twice") {
  check_needed(Rule::kUnknownAfterSet, {"1, OK, 10, TIMEOUT, 10", "1, OK, 10, 11, 11"},
               [](WriteStory& story) { return overwrite_before_retry(story, incr_request("k")); });
}

TEST_CASE("write rules: owners that forgot a promise to save memory would count twice to one") {
  const auto tell = [](WriteStory& story) {
    const auto late = story.begin_and_stall(kX, incr_request("k"));
    const std::string first = story.run(kY, incr_request("k"));
    story.prepare("other", "v");
    story.prepare("another", "v");
    return Answers{first, story.finish(kX, late)};
  };
  check_needed(Rule::kFloor, {"1, 2", "1, 1"}, tell, 1);
}

TEST_CASE("write rules: so would owners that forgot it by a restart") {
  check_needed(Rule::kFloor, {"1, 2", "1, 1"}, [](WriteStory& story) {
    const auto late = story.begin_and_stall(kX, incr_request("k"));
    const std::string first = story.run(kY, incr_request("k"));
    for (const size_t owner : {kA, kB, kC}) {
      story.crash(owner);
      story.start(owner);
      REQUIRE(story.run_until([&] { return story.node(owner).metrics().ready; }, seconds(1)));
    }
    story.run_for(seconds(1));
    return Answers{first, story.finish(kX, late)};
  });
}

// Y has not seen the SET, and the repair comes between its ask and its store.
TEST_CASE("write rules: a repair from one owner would show a SET that an INCR then passes over") {
  check_needed(Rule::kRepairFromMajority, {"10, 11", "10, 2"}, [](WriteStory& story) {
    story.prepare("k", "1");
    story.leave_with(kA, kX, put_request("k", "10"));
    story.network().clog(kY, kA, milliseconds(20));  // so that it hears the others
    const auto late = story.begin_and_stall(kY, incr_request("k"));
    story.call(kA, node::RepairRequest{story.newest_view()->partition_of("k")});
    story.run_for(seconds(2));
    return Answers{story.run_without({kA}, kZ, get_request("k")), story.finish(kY, late)};
  });
}

// Two writes have failed: a SET that the first owner has, and a later INCR that has not seen it, at
// the last. Then X and Y become owners, too, and merge their copies from the first two.
TEST_CASE("write rules: merged copies would show a SET that an INCR then passes over") {
  check_needed(Rule::kSettleMerged, {"2, 2", "10, 2"}, [](WriteStory& story) {
    const auto owners =
        std::get<node::OwnersReply>(*story.call(kA, node::OwnersRequest{"k"})).owners;
    const size_t first = owners[0].name.back() - '1';
    const size_t second = owners[1].name.back() - '1';
    const size_t last = owners[2].name.back() - '1';
    story.prepare("k", "1");
    story.leave_with(first, kX, put_request("k", "10"));
    story.network().clog(kY, first, milliseconds(20));  // so that it hears the others
    story.leave_with(last, kY, incr_request("k"));
    story.heal_network();
    story.start_all();
    story.settle();
    story.run_for(Cluster::kRequestTimeout);  // until then, reads doubt those that have restarted
    plan_and_commit(story, kA, {.weights = {{"n4", 1}, {"n5", 1}}, .replication = 5});
    story.settle();
    return Answers{story.run_without({second, last}, kZ, get_request("k")),
                   story.run_without({kX, kY}, kZ, get_request("k"))};
  });
}

// C has missed the deletion, and answers before its repair. A answers after the purge.
TEST_CASE("write rules: an INCR would count on from a value whose deletion was purged") {
  check_needed(Rule::kAskAfterAbsent, {"1", "8"}, [](WriteStory& story) {
    story.run(kA, weak_put("k", "7"));
    story.run_for(seconds(1));
    story.run_without({kC}, kX, delete_request("k"));
    story.run_for(seconds(60));  // it is old enough
    story.delay_all(kY, {kA, kB});
    const auto late = story.begin(kY, incr_request("k"));
    story.run_for(milliseconds(300));
    const uint32_t partition = story.newest_view()->partition_of("k");
    const auto is_purged = [&] {
      return story.node(kA).metrics().purged_records > 0 &&
             story.node(kB).metrics().purged_records > 0;
    };
    for (int pass = 0; pass < 40 && !is_purged(); ++pass) {
      story.call(kA, node::RepairRequest{partition});
      story.run_for(milliseconds(100));
    }
    REQUIRE(is_purged());
    return Answers{story.finish(kY, late)};
  });
}

TEST_CASE("write rules: a renewal that one owner has would bring back what was found expired") {
  check_needed(Rule::kEndIsWritten, {"(nothing), (nothing)", "(nothing), v"},
               [](WriteStory& story) {
                 story.prepare("k", "v", 500);
                 story.leave_with(kA, kX, pexpire_request("k", 600'000));
                 story.run_for(seconds(1));
                 return Answers{story.run_without({kA}, kY, get_request("k")),
                                story.run_without({kC}, kZ, get_request("k"))};
               });
}

// The read of another key raises the floors of all owners, so the end of "k" is not written.
TEST_CASE("write rules: so would a renewal that all owners get late") {
  check_needed(Rule::kRenewInTime, {"(nothing), 0, (nothing)", "(nothing), 1, v"},
               [](WriteStory& story) {
                 for (const char* key : {"other", "k"}) story.prepare(key, "v", 500);
                 const auto late = story.begin_and_stall(kX, pexpire_request("k", 600'000));
                 story.run_for(seconds(1));
                 story.run(kY, node::RecordRequest{"other", {node::Level::kAll}});
                 story.run_for(milliseconds(50));
                 return Answers{story.run(kY, node::RecordRequest{"k", {node::Level::kAll}}),
                                story.finish(kX, late), story.read(kZ, "k")};
               });
}

// Both hear of the same time, which is ahead of their clocks.
void align_clocks(WriteStory& story, size_t one, size_t other) {
  pb::Envelope message;
  story.node(one).set_sieve([&](const pb::Envelope& seen) {
    if (seen.has_batch_reply()) message = seen;
    return false;
  });
  REQUIRE(story.set(one, "other", "v") == "OK");
  story.node(one).set_sieve({});
  message.set_hlc(storage::Hlc::from_ms(storage::Hlc::to_ms(message.hlc()) + 100));
  for (const size_t i : {one, other}) story.node(i).hand_over(message);
}

// The owners take the weak write, and refuse the store of the other SET for a later promise. Its
// retry looks for its HLC in the record.
TEST_CASE("write rules: a SET would take a weak write with the HLC of its ballot for its own") {
  const auto tell = [](WriteStory& story) {
    const auto id_of = [&](size_t i) {
      return std::get<node::PutReply>(*story.put(i, "other", "v")).version.node;
    };
    const auto [weak, strong] = id_of(kX) < id_of(kY) ? std::pair(kX, kY) : std::pair(kY, kX);
    align_clocks(story, weak, strong);
    for (const size_t i : {weak, strong}) story.delay_stores(i, {kA, kB, kC});
    auto put = std::get<node::PutRequest>(put_request("k", "weak"));
    put.level = {node::Level::kOne};
    const auto weak_answer = story.begin(weak, std::move(put));
    storage::Version acknowledged;
    story.submit(strong, put_request("k", "strong"), [&](const node::Reply* reply) {
      acknowledged = std::get<node::PutReply>(*reply).version;
    });
    story.run_for(milliseconds(50));
    REQUIRE(story.finish(weak, weak_answer) == "OK");
    node::StepsRequest promise = vain_request("k");
    promise.level = {node::Level::kAll};
    REQUIRE(story.run(kZ, std::move(promise)) == "0");
    story.let_pass(strong);
    REQUIRE(story.run_until([&] { return bool(acknowledged); }, seconds(1)));
    const auto read = std::get<node::RecordReply>(*story.get(kZ, "k"));
    return Answers{heard(read), read.version < acknowledged ? "older" : "not older"};
  };
  check_needed(Rule::kWeakApart, {"strong, not older", "weak, older"}, tell);
}

}  // namespace
}  // namespace torc::sim::write_rule_test

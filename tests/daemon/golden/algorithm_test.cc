// What each daemon computes by itself, and all must compute alike.
#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <vector>

#include "daemon/node/identity/frame_gate.h"
#include "daemon/node/owners/request_rules.h"
#include "daemon/node/replica/journal.h"
#include "daemon/node/scripts/leased_copy.h"
#include "daemon/node/sentinel/candidates.h"
#include "daemon/node/tracking/feeds.h"
#include "storage/common/hlc.h"
#include "storage/engine/memory_engine.h"
#include "storage/keys/key_codec.h"
#include "storage/partitions/purge.h"
#include "storage/records/causal.h"
#include "storage/records/garbage.h"
#include "storage/records/reconcile.h"
#include "storage/transactions/intent.h"
#include "tests/daemon/golden/golden.h"

namespace torc::golden::algorithm_test {
namespace {

using storage::RecordView;

// Records of each form, with so few versions and times that ties are common.
std::vector<std::string> all_forms() {
  std::vector<std::string> records;
  for (const storage::Version version :
       {storage::Version{10, NodeId{1}}, {10, NodeId{2}}, {21, NodeId{1}}}) {
    const RecordView value{.version = version, .value = "a"};
    const RecordView expiring{.version = version, .value = "b", .expiry_ms = 100};
    const RecordView deleted{.version = version, .tombstone = true};
    storage::CausalValue siblings;
    siblings.write({}, storage::dot_of(version, 0, false), "sibling");
    const storage::CausalValue logged{
        .log = {.updates = {{storage::dot_of(version, 1, true), {}, "update"}}}};
    const std::string causal = siblings.encode();
    const std::string log = logged.encode();
    for (const RecordView& record :
         {value,
          expiring,
          deleted,
          storage::shed(expiring),
          {.version = version, .value = "a", .log = storage::kWeakLog, .flush = 2},
          {.version = version, .tombstone = true, .causal = causal},
          {.version = storage::kNeverWritten, .tombstone = true, .causal = log}}) {
      records.push_back(storage::encode(record));
    }
    records.push_back(storage::encode_intent(&expiring, deleted, "decision"));
    records.push_back(storage::encode_with_proofs(deleted, {"proof"}));
  }
  return records;
}

TEST_CASE("golden results: the join of two records") {
  Digest digest;
  for (const std::string& one : all_forms()) {
    for (const std::string& other : all_forms()) {
      std::string joined = one;
      REQUIRE(storage::join_into(joined, other).ok());
      digest.add(joined);
    }
  }
  CHECK(std::format("{:016x}", digest.value) == "382620ced7068db7");
}

TEST_CASE("golden results: what counts as garbage") {
  const auto garbage_by = [](const storage::PurgeMark& mark) {
    std::string found;
    for (const std::string& record : all_forms())
      found += storage::is_swept(record, mark) ? 'x' : '.';
    return found;
  };
  CHECK(garbage_by({9, 100}) == "...........................");
  CHECK(garbage_by({10, 99}) == "..x........x...............");
  CHECK(garbage_by({21, 100}) == ".xxx......xxx......xxx.....");
}

TEST_CASE("golden results: the digest of a partition") {
  storage::MemoryEngine engine;
  std::vector<storage::Mutation> records;
  for (std::string& record : all_forms())
    records.push_back({storage::data_key(3, "key" + std::to_string(records.size())), record});
  REQUIRE(engine.write(records, true).ok());
  const auto read =
      storage::read_digest(engine, {.partition = 3, .leaves = 4, .mark = {10, 99}, .now_ms = 100});
  REQUIRE(read);
  Digest digest{read->digest.old};
  for (const auto& [live, garbage] : read->digest.leaves)
    digest.add(std::format("{} {}", live, garbage));
  CHECK(std::format("{:016x}", digest.value) == "a8396f678baea54d");
}

// A cursor of SCAN is a partition and such a position, so clients take it from daemon to daemon.
TEST_CASE("golden results: the position of a key, and the time in a hybrid clock") {
  CHECK(std::format("{:x} {:x} {:x}", storage::position_of(""), storage::position_of("key"),
                    storage::kPositionsEnd) == "38d394c2 a05165e3 100000000");
  CHECK(std::format("{:x}", storage::Hlc::from_ms(1'700'000'000'123)) == "18bcfe5687b0000");
}

TEST_CASE("golden results: the daemon to which a Sentinel sends a client") {
  std::vector<node::Candidate> candidates;
  for (uint64_t i = 1; i <= 5; ++i)
    candidates.push_back({.id = {i * 1000}, .name = std::to_string(i), .serves = true});
  std::string chosen;
  for (int i = 1; i <= 24; ++i)
    chosen +=
        node::choose_for(*Address::parse(std::format("10.0.0.{}:50000", i)), candidates)->name;
  CHECK(chosen == "313224314351432245231551");
  std::string numbered;
  for (uint32_t number = 1; number <= 16; ++number)
    numbered += node::choose_for_number(number, candidates)->name;
  CHECK(numbered == "1215435233145421");
}

TEST_CASE("golden results: the durations that other daemons rely on") {
  const auto ms = [](auto... durations) {
    return (std::format("{} ", Duration(durations) / std::chrono::milliseconds(1)) + ...);
  };
  CHECK(ms(node::kLeaseMin, node::kLeaseMax, node::LeasedCopy::kLease, node::Feeds::kLease,
           node::Journal::kHeartbeat, node::FrameGate::kLeavingMax, node::RepairConfig().purge_age,
           node::RepairConfig().purge_hold) == "20 1000 1000 1500 250 10000 30000 10800000 ");
}

}  // namespace
}  // namespace torc::golden::algorithm_test

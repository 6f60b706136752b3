#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "storage/engine/memory_engine.h"
#include "storage/executor/batch_executor.h"
#include "storage/keys/key_codec.h"
#include "storage/records/causal.h"
#include "storage/records/reconcile.h"
#include "storage/records/record.h"
#include "storage/upgrade/old_record.h"
#include "tests/storage/counting.h"
#include "tests/storage/purging.h"

namespace torc::storage::purge_test {
namespace {

constexpr uint32_t kPartition = 7;

Version at(uint64_t hlc) {
  return {hlc, NodeId{1}};
}

struct CountingEngine : MemoryEngine {
  void give_back(std::string_view /*begin*/, std::string_view /*end*/) override { ++given_back; }
  int given_back = 0;
};

struct PurgeBench {
  CountingEngine engine;
  BatchExecutor executor{engine};

  template <typename Result, typename Op>
  Result ask(Op op) {
    std::vector<StorageRequest> requests;
    requests.push_back({1, std::move(op)});
    auto results = executor.execute_writes(requests, true);
    REQUIRE(results.at(0).status.ok());
    return std::get<Result>(std::move(results[0].value));
  }
  MergeRecordResult store(const std::string& key, const RecordView& record,
                          bool must_be_held = false) {
    return ask<MergeRecordResult>(MergeRecord{.partition = kPartition,
                                              .key = key,
                                              .record = encode(record),
                                              .now_ms = 0,
                                              .must_be_held = must_be_held});
  }
  PartitionDigest digest(uint32_t leaves, PurgeMark mark = {}) {
    return ask<ReadDigestResult>(ReadDigest{kPartition, 0, leaves, mark}).digest;
  }
  Purged purge(PurgeMark mark, bool is_disk_low = false) {
    return purge_partition(executor, {.partition = kPartition, .mark = mark}, is_disk_low);
  }
  bool holds(const std::string& key) {
    return !ask<ReadRecordResult>(ReadRecord{kPartition, key}).record.empty();
  }
};

RecordView value_of(uint64_t hlc, uint64_t expires_at = 0) {
  return {.version = at(hlc), .value = "value", .expiry_ms = expires_at};
}
RecordView tombstone_of(uint64_t hlc) {
  return {.version = at(hlc), .tombstone = true};
}

TEST_CASE("purge: old tombstones and expired values go, everything else stays") {
  PurgeBench bench;
  bench.store("value", value_of(5));
  bench.store("deleted", tombstone_of(5));
  bench.store("deleted later", tombstone_of(11));
  bench.store("expired", value_of(5, 1000));
  bench.store("expires later", value_of(5, 1001));
  CHECK(live_keys(bench.executor, 1000) == 2);
  const auto purged = bench.purge({10, 1000});
  CHECK(purged.records == 2);
  CHECK_FALSE(bench.holds("deleted"));
  CHECK_FALSE(bench.holds("expired"));
  for (const char* key : {"value", "deleted later", "expires later"}) CHECK(bench.holds(key));
  CHECK(live_keys(bench.executor, 1000) == 2);
}

TEST_CASE("purge: the space of deleted values is given back once their tombstones are gone") {
  PurgeBench bench;
  const std::string large(4 << 20, 'v');
  for (const char* key : {"a", "b", "c", "d", "e"}) {
    bench.store(key, {.version = at(5), .value = large});
    bench.store(key, tombstone_of(6));
  }
  CHECK(bench.engine.given_back == 0);
  bench.purge({10, 0});
  CHECK(bench.engine.given_back == 1);
}

TEST_CASE("purge: a disk that is nearly full gets its space back, however little was deleted") {
  for (const bool is_disk_low : {false, true}) {
    PurgeBench bench;
    bench.store("k", tombstone_of(6));
    bench.purge({10, 0}, is_disk_low);
    CHECK(bench.engine.given_back == (is_disk_low ? 1 : 0));
  }
}

TEST_CASE("purge: an old value whose expiry was changed lately stays") {
  PurgeBench bench;
  RecordView record = value_of(5);
  record.old = OldForm{.expiry = {at(11), at(5), 1000}};
  bench.store("k", record);
  bench.purge({10, 1000});
  CHECK(bench.holds("k"));
}

TEST_CASE("purge: an old atomic tombstone goes like any other, and a locked one stays") {
  PurgeBench bench;
  bench.store("atomic", {.version = at(5), .tombstone = true, .old = OldForm{.ballot = at(4)}});
  bench.store("locked", {.version = at(5), .tombstone = true, .lock = "L"});
  bench.purge({10, 0});
  CHECK_FALSE(bench.holds("atomic"));
  CHECK(bench.holds("locked"));
}

TEST_CASE("purge: a large partition is purged in pieces") {
  PurgeBench bench;
  for (int k = 0; k < 50; ++k) bench.store("k" + std::to_string(k), tombstone_of(5));
  const Purged purged =
      purge_partition(bench.executor, {.partition = kPartition, .mark = {10, 0}, .bytes_max = 100});
  CHECK(purged.records == 50);
  CHECK(purged.pieces > 5);
  CHECK(bench.digest(1).records == 0);
}

TEST_CASE("purge: a record that may have been purged is stored only where it is held") {
  PurgeBench bench;
  CHECK(bench.store("k", value_of(5), true).refused);
  CHECK_FALSE(bench.holds("k"));
  bench.store("k", value_of(5));
  CHECK_FALSE(bench.store("k", value_of(5), true).refused);
  CHECK(bench.store("k", value_of(6), true).refused);

  RecordView old{.version = at(5), .value = "value", .old = OldForm()};
  bench.store("old", old);
  old.old = OldForm{.expiry = {at(6), at(5), 1000}};
  CHECK_FALSE(bench.store("old", old, true).refused);  // it gets an expiry
}

TEST_CASE(
    "digest: it does not depend on the order of writes, and tells equal copies apart from others") {
  PurgeBench one;
  PurgeBench other;
  for (int k = 0; k < 40; ++k) one.store("k" + std::to_string(k), value_of(5));
  for (int k = 39; k >= 0; --k) other.store("k" + std::to_string(k), value_of(5));
  CHECK(one.digest(16).leaves == other.digest(16).leaves);
  other.store("k7", value_of(6));
  const auto before = one.digest(16).leaves;
  const auto after = other.digest(16).leaves;
  int differing = 0;
  for (size_t leaf = 0; leaf < before.size(); ++leaf) {
    if (before[leaf] == after[leaf]) continue;
    ++differing;
    const Slice slice{static_cast<uint32_t>(leaf), 16};
    CHECK(position_of("k7") >= slice.begin());
    CHECK(position_of("k7") < slice.end());
  }
  CHECK(differing == 1);
}

TEST_CASE("digest: a slice has the leaves that the whole partition has there") {
  PurgeBench bench;
  for (int k = 0; k < 200; ++k) bench.store("k" + std::to_string(k), value_of(5));
  std::vector<PartitionDigest::Leaf> leaves;
  for (uint32_t index = 0; index < 4; ++index) {
    const ReadDigest request{.partition = kPartition, .leaves = 8, .slice = {index, 4}};
    const auto read = bench.ask<ReadDigestResult>(request);
    CHECK(read.next == request.slice.end());
    leaves.append_range(read.digest.leaves);
  }
  CHECK(leaves == bench.digest(32).leaves);
}

TEST_CASE("digest: garbage is counted apart, as the mark says") {
  PurgeBench bench;
  bench.store("value", value_of(5));
  bench.store("deleted", tombstone_of(5));
  CHECK(bench.digest(1).garbage == 0);
  const PartitionDigest digest = bench.digest(1, {10, 0});
  CHECK(digest.garbage == 1);
  CHECK(digest.leaves[0].garbage != 0);
  CHECK(digest.leaves[0].live != bench.digest(1).leaves[0].live);
}

// A key that was purged and written anew: what came before must not join the new value.
TEST_CASE("purge: an old causal record takes an old sibling only where it is still held") {
  PurgeBench bench;
  CausalValue old;
  old.write({}, at(5), "old");
  CausalValue anew;
  anew.write({}, {20, NodeId{2}}, "new");
  const CausalValue both = join(old, anew);
  const auto record = [](const CausalValue& value, const std::string& bytes) {
    return RecordView{
        .version = value.newest(), .tombstone = true, .causal = bytes, .old = OldForm()};
  };
  const std::string bytes_of_new = anew.encode();
  const std::string bytes_of_both = both.encode();
  CHECK(oldest_hlc(record(both, bytes_of_both)) == 5);
  CHECK(oldest_hlc(record(anew, bytes_of_new)) == 20);
  CHECK(oldest_hlc({.version = both.newest(), .tombstone = true, .causal = bytes_of_both}) == 20);

  bench.store("k", record(anew, bytes_of_new));
  CHECK(bench.store("k", record(both, bytes_of_both), true).refused);
  CHECK_FALSE(bench.store("k", record(both, bytes_of_both)).refused);
  CHECK_FALSE(bench.store("k", record(both, bytes_of_both), true).refused);
}

}  // namespace
}  // namespace torc::storage::purge_test

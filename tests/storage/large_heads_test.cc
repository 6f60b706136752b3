// Merges into large records: which of them read the value, and that it makes no difference.
#include <doctest/doctest.h>
#include <rapidcheck.h>

#include "storage/executor/batch_executor.h"
#include "storage/keys/key_codec.h"
#include "storage/records/causal.h"
#include "tests/storage/any_record.h"
#include "tests/storage/faulty_engine.h"
#include "tests/storage/purging.h"

namespace torc::storage::large_heads_test {
namespace {

const std::string kLargeValue(kLargeRecordBytes, 'v');

StorageRequest merge(const RecordView& record, Origin origin = Origin::kRepair) {
  return {0, MergeRecord{0, "k", encode(record), 1, origin}};
}

std::vector<StorageResult> run(BatchExecutor& executor, std::vector<StorageRequest> requests) {
  std::vector<StorageResult> results;
  while (!requests.empty()) {
    std::ranges::move(executor.execute_writes(requests, true), std::back_inserter(results));
  }
  return results;
}

MergeRecordResult merged(BatchExecutor& executor, const RecordView& record) {
  return std::get<MergeRecordResult>(run(executor, {merge(record)}).at(0).value);
}

std::optional<std::string> stored(Engine& engine) {
  return engine.multi_get(std::vector{data_key(0, "k")}).at(0).value();
}

constexpr Version kOld{4, NodeId{1}};
constexpr Version kNow{5, NodeId{1}};
constexpr Version kNew{6, NodeId{1}};

TEST_CASE("large heads: writes that lose, and a deletion, do not read the value") {
  FaultyEngine engine;
  auto executor = std::make_unique<BatchExecutor>(engine);
  merged(*executor, {.version = kNow, .value = kLargeValue});
  SUBCASE("that was written") {}
  SUBCASE("that was read once since the start") {
    executor = std::make_unique<BatchExecutor>(engine);
    merged(*executor, {.version = kOld});
  }
  const int reads = engine.multi_gets;
  const MergeRecordResult lost = merged(*executor, {.version = kOld, .value = "old"});
  CHECK(lost.stored == kNow);
  CHECK(merged(*executor, {.version = kNew, .tombstone = true}).existed);
  CHECK(engine.multi_gets == reads);
}

TEST_CASE("large heads: nor do they read one that is too small for the lane of large reads") {
  FaultyEngine engine;
  BatchExecutor executor(engine);
  merged(executor, {.version = kNow, .value = std::string(kLargeRecordBytes / 4, 'v')});
  const int reads = engine.multi_gets;
  CHECK(merged(executor, {.version = kOld, .value = "old"}).stored == kNow);
  CHECK(engine.multi_gets == reads);
}

TEST_CASE("large heads: a read behind a write that loses has the value") {
  MemoryEngine engine;
  BatchExecutor executor(engine);
  merged(executor, {.version = kNow, .value = kLargeValue});
  const auto results = run(executor, {merge({.version = kOld}), {0, ReadRecord{0, "k"}}});
  CHECK(std::get<ReadRecordResult>(results.at(1).value).record.ends_with(kLargeValue));
}

TEST_CASE("large heads: long keys do not displace the others") {
  const std::string record = encode({.version = kNow, .value = kLargeValue});
  LargeHeads heads;
  heads.note(data_key(0, "k"), record);
  for (size_t i = 0; i < 100; ++i) heads.note(data_key(0, std::string(65'000 + i, 'k')), record);
  CHECK(heads.find(data_key(0, "k")) != nullptr);
  CHECK(heads.find(data_key(0, std::string(65'099, 'k'))) != nullptr);
}

TEST_CASE("large heads: a record that was dropped or purged wins no more") {
  MemoryEngine engine;
  BatchExecutor executor(engine);
  merged(executor, {.version = kNow, .value = kLargeValue, .expiry_ms = 10});
  SUBCASE("dropped") {
    run(executor, {{0, DropPartitions{{0}}}});
  }
  SUBCASE("purged") {
    purge_partition(executor, {.mark = {.hlc = 100, .expired_ms = 100}});
  }
  const auto results = run(executor, {{0, ReadRecord{0, "k"}}});
  REQUIRE(std::get<ReadRecordResult>(results.at(0).value).record.empty());
  CHECK(merged(executor, {.version = kOld}).stored == kOld);
}

std::string large_siblings(const Version& version) {
  CausalValue causal;
  causal.write({}, version, kLargeValue);
  return causal.encode();
}

TEST_CASE("large heads: a weak write to a large causal key is refused unread") {
  FaultyEngine engine;
  BatchExecutor executor(engine);
  merged(executor, {.version = kNow, .tombstone = true, .causal = large_siblings(kNow)});
  const int reads = engine.multi_gets;
  const auto results = run(executor, {merge({.version = kNew}, Origin::kWeak)});
  CHECK(std::get<MergeRecordResult>(results.at(0).value).is_typed);
  CHECK(engine.multi_gets == reads);
}

TEST_CASE("large records: a batch holds few copies of siblings, though summaries are asked for") {
  MemoryEngine engine;
  BatchExecutor executor(engine, 4 * kLargeRecordBytes);
  merged(executor, {.version = kNow, .tombstone = true, .causal = large_siblings(kNow)});
  std::vector<StorageRequest> reads(100, {0, ReadRecord{0, "k", 1000}});
  CHECK(executor.execute_reads(reads).size() == 4);
}

auto seen(const StorageResult& result) {
  const auto* const read = std::get_if<ReadRecordResult>(&result.value);
  const auto* const is_merge = std::get_if<MergeRecordResult>(&result.value);
  const MergeRecordResult is = is_merge != nullptr ? *is_merge : MergeRecordResult{};
  return std::tuple(result.status.ok(), read != nullptr ? read->record : "", is.stored, is.existed,
                    is.refused, is.is_typed);
}

TEST_CASE("large heads: results and records are those of an executor that reads everything") {
  CHECK(rc::check("same", [] {
    FaultyEngine engine;
    FaultyEngine other;
    BatchExecutor executor(engine);
    BatchExecutor forgetful(other);
    for (int batches = 0; batches < 12; ++batches) {
      std::vector<StorageRequest> requests;
      for (int i = *rc::gen::inRange(1, 4); i > 0; --i) {
        RecordView record = any_record();
        if (record.value.size() % 2 == 1) record.value = kLargeValue;
        const bool is_causal = record.tombstone && *rc::gen::inRange(0, 3) == 0;
        const std::string siblings = is_causal ? large_siblings(record.version) : "";
        record.causal = siblings;
        const auto origin = *rc::gen::element(Origin::kRepair, Origin::kClient, Origin::kWeak);
        requests.push_back(merge(record, origin));
        std::get<MergeRecord>(requests.back().op).must_be_held = *rc::gen::inRange(0, 5) == 0;
        if (*rc::gen::inRange(0, 6) == 0) requests.push_back({0, ReadRecord{0, "k"}});
      }
      const bool fails = *rc::gen::inRange(0, 6) == 0;
      engine.write_status = fails ? Status(StatusCode::kIoError, "failed") : Status();
      other.write_status = {};
      run(forgetful, {{0, DropPartitions{{1}}}});  // of all heads
      other.write_status = engine.write_status;
      const bool are_same =
          std::ranges::equal(run(executor, requests), run(forgetful, requests), {}, seen, seen);
      RC_ASSERT(are_same);
      RC_ASSERT(bool{stored(engine) == stored(other)});
    }
  }));
}

}  // namespace
}  // namespace torc::storage::large_heads_test

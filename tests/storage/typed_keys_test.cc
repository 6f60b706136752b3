#include "storage/executor/typed_keys.h"

#include <doctest/doctest.h>

#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "storage/executor/batch_executor.h"
#include "storage/keys/key_codec.h"
#include "storage/records/causal.h"
#include "storage/records/record.h"
#include "storage/records/record.pb.h"
#include "tests/storage/faulty_engine.h"

namespace torc::storage::typed_keys_test {
namespace {

constexpr NodeId kNode{1};

struct Store {
  Store() {
    pb::StoreSummary summary;
    summary.set_version_bound(1);
    const Mutation mutation{summary_key(), summary.SerializeAsString()};
    REQUIRE(engine.write(std::span(&mutation, 1), true).ok());
    executor = std::make_unique<BatchExecutor>(engine);
  }

  // A weak write; returns whether it was refused because of its type.
  bool write(uint32_t partition, const std::string& key, const RecordView& record) {
    std::vector<StorageRequest> requests{
        {.tag = 1, .op = MergeRecord{partition, key, encode(record), 0, Origin::kWeak}}};
    engine.multi_gets = 0;
    const StorageResult result = executor->execute_writes(requests, true).front();
    REQUIRE(result.status.ok());
    return std::get<MergeRecordResult>(result.value).is_typed;
  }
  bool set(uint32_t partition, const std::string& key, uint64_t hlc) {
    return write(partition, key, {.version = {hlc, kNode}, .value = "plain"});
  }
  void set_causal(uint32_t partition, const std::string& key, uint64_t hlc) {
    CausalValue value;
    value.write({}, {hlc, kNode}, "causal");
    const std::string causal = value.encode();
    CHECK_FALSE(
        write(partition, key, {.version = value.newest(), .tombstone = true, .causal = causal}));
  }

  FaultyEngine engine;
  std::unique_ptr<BatchExecutor> executor;
};

TEST_CASE("typed keys: few others are taken for one, and all are known again after a start") {
  FaultyEngine engine;
  TypedKeys keys;
  for (int i = 0; i < 100; ++i) keys.add(data_key(7, "typed" + std::to_string(i)));
  REQUIRE(engine.write(keys.unsaved(), true).ok());
  keys.set_saved();
  CHECK(keys.unsaved().empty());
  const auto again = TypedKeys::load(engine);
  REQUIRE(again);
  for (const TypedKeys* known : {&std::as_const(keys), &*again}) {
    int taken = 0;
    for (int i = 0; i < 100; ++i) {
      CHECK(known->may_hold(data_key(7, "typed" + std::to_string(i))));
      CHECK_FALSE(known->may_hold(data_key(8, "typed" + std::to_string(i))));
      taken += known->may_hold(data_key(7, "plain" + std::to_string(i)));
    }
    CHECK(taken < 10);  // 2.4 of 100 expected
  }
}

TEST_CASE("typed keys: what a failed write would have told is told by the next one") {
  Store store;
  CausalValue value;
  value.write({}, {10, kNode}, "causal");
  const std::string causal = value.encode();
  const std::string record =
      encode({.version = value.newest(), .tombstone = true, .causal = causal});
  store.engine.write_status = {StatusCode::kIoError, "no disk"};
  std::vector<StorageRequest> requests{
      {.tag = 1, .op = MergeRecord{1, "causal", record, 0, Origin::kClient}}};
  CHECK_FALSE(store.executor->execute_writes(requests, true).front().status.ok());
  store.engine.write_status = {};
  store.set_causal(1, "causal", 10);
  store.executor = std::make_unique<BatchExecutor>(store.engine);
  CHECK(store.set(1, "causal", 11));
}

TEST_CASE("typed keys: a weak write reads only what may be a causal key") {
  Store store;
  store.set_causal(1, "causal", 10);
  CHECK_FALSE(store.set(1, "k", 11));
  CHECK(store.engine.multi_gets == 0);
  CHECK(store.set(1, "causal", 12));
  CHECK(store.engine.multi_gets == 1);
}

TEST_CASE("typed keys: a weak write does not replace a causal key, in a later life either") {
  Store store;
  store.set_causal(1, "causal", 10);
  CHECK(store.set(1, "causal", 11));
  store.executor = std::make_unique<BatchExecutor>(store.engine);
  CHECK(store.set(1, "causal", 12));
}

TEST_CASE("typed keys: a weak write does not replace a lock, but a coordinator's does, unread") {
  Store store;
  CHECK_FALSE(store.write(1, "k", {.version = {10, kNode}, .value = "a", .lock = "L"}));
  CHECK(store.set(1, "k", 11));
  const std::string unlocked = encode({.version = {12, kNode}, .value = "b"});
  std::vector<StorageRequest> requests{{1, MergeRecord{1, "k", unlocked, 0, Origin::kClient}}};
  store.engine.multi_gets = 0;
  REQUIRE(store.executor->execute_writes(requests, true).front().status.ok());
  CHECK(store.engine.multi_gets == 0);
  CHECK_FALSE(store.set(1, "k", 13));
}

TEST_CASE("typed keys: for a blind write only the head of a typed key is read") {
  Store store;
  const RecordView locked{.version = {10, kNode}, .value = "value", .lock = "L"};
  store.write(1, "locked", locked);
  store.set(1, "plain", 11);
  const auto head_of = [&](const std::string& key) {
    ReadRecords reads{.keys = data_key(1, key), .record_bytes_max = 1024};
    reads.items.push_back({static_cast<uint32_t>(reads.keys.size()), Wanted::kIfTyped});
    std::vector<StorageRequest> requests{{1, std::move(reads)}};
    store.engine.multi_gets = 0;
    // As the queue of a daemon does it.
    auto result = store.executor->execute_cached(requests.front());
    if (!result) result = store.executor->execute_reads(requests).front();
    reads = std::get<ReadRecords>(result->value);
    REQUIRE(reads.items[0].is_read);
    return reads.records.substr(reads.items[0].begin, reads.items[0].kept);
  };
  CHECK(head_of("locked") + "value" == encode(locked));
  CHECK(head_of("plain").empty());
  CHECK(store.engine.multi_gets == 0);
}

}  // namespace
}  // namespace torc::storage::typed_keys_test

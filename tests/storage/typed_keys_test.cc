#include "storage/typed_keys.h"

#include <doctest/doctest.h>

#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "storage/batch_executor.h"
#include "storage/causal.h"
#include "storage/key_codec.h"
#include "storage/record.h"
#include "storage/record.pb.h"
#include "tests/storage/faulty_engine.h"

namespace torc::storage::typed_keys_test {
namespace {

constexpr NodeId kNode{1};

// So large that it follows hardly any key, which it would read to count it.
struct Store {
  Store() {
    pb::StoreSummary summary;
    summary.set_version_bound(1);
    summary.set_level(40);
    const Mutation mutation{summary_key(), summary.SerializeAsString()};
    REQUIRE(engine.write(std::span(&mutation, 1), true).ok());
    executor = std::make_unique<BatchExecutor>(engine);
  }

  // A client's write; returns whether it was refused because of its type.
  bool write(uint32_t partition, const std::string& key, const RecordView& record) {
    std::vector<StorageRequest> requests{
        {.tag = 1, .op = MergeRecord{partition, key, encode(record), 0, Origin::kClient}}};
    engine.multi_gets = 0;
    const StorageResult result = executor->execute_writes(requests, true).front();
    REQUIRE(result.status.ok());
    return std::get<MergeRecordResult>(result.value).wrong_type;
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
  for (const TypedKeys& known : {keys, *again}) {
    int taken = 0;
    for (int i = 0; i < 100; ++i) {
      CHECK(known.may_hold(data_key(7, "typed" + std::to_string(i))));
      CHECK_FALSE(known.may_hold(data_key(8, "typed" + std::to_string(i))));
      taken += known.may_hold(data_key(7, "plain" + std::to_string(i)));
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

TEST_CASE("typed keys: a plain write reads only what may be a causal key") {
  Store store;
  store.set_causal(1, "causal", 10);
  CHECK_FALSE(store.set(1, "k", 11));
  CHECK(store.engine.multi_gets == 0);
  CHECK(store.set(1, "causal", 12));
  CHECK(store.engine.multi_gets == 1);
}

TEST_CASE("typed keys: a plain write does not replace a causal key, in a later life either") {
  Store store;
  store.set_causal(1, "causal", 10);
  CHECK(store.set(1, "causal", 11));
  store.executor = std::make_unique<BatchExecutor>(store.engine);
  CHECK(store.set(1, "causal", 12));
}

TEST_CASE("typed keys: nothing replaces an atomic key but a record with a newer ballot") {
  Store store;
  const auto merge = [&](const RecordView& record, Origin origin) {
    std::vector<StorageRequest> requests{
        {.tag = 1, .op = MergeRecord{1, "k", encode(record), 0, origin}}};
    store.engine.multi_gets = 0;
    return std::get<MergeRecordResult>(
        store.executor->execute_writes(requests, true).front().value);
  };
  const auto record = [](uint64_t ballot, uint64_t version) {
    return RecordView{.version = {version, kNode}, .value = "a", .ballot = {ballot, kNode}};
  };
  CHECK_FALSE(merge(record(10, 11), Origin::kAccept).outvoted);
  CHECK(store.engine.multi_gets == 0);
  CHECK(merge({.version = {50, kNode}, .value = "plain"}, Origin::kClient).outvoted);
  CHECK(merge({.version = {50, kNode}, .value = "plain"}, Origin::kRepair).outvoted);
  CHECK(merge(record(9, 60), Origin::kRepair).outvoted);
  CHECK_FALSE(merge(record(10, 11), Origin::kRepair).outvoted);
  CHECK(merge(record(12, 13), Origin::kRepair).stored == Version{13, kNode});
  // A partition that moves here holds what its source has; the newest ballot stays.
  CHECK(merge({.version = {70, kNode}, .value = "plain"}, Origin::kCopy).stored ==
        Version{13, kNode});
}

}  // namespace
}  // namespace torc::storage::typed_keys_test

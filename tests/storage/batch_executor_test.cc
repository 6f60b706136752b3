#include "storage/executor/batch_executor.h"

#include <doctest/doctest.h>

#include "storage/keys/key_codec.h"
#include "storage/records/record.h"
#include "storage/records/record.pb.h"
#include "tests/storage/counting.h"
#include "tests/storage/faulty_engine.h"

namespace torc::storage::batch_executor_test {
namespace {

constexpr NodeId kNode{1};

std::string value_record(uint64_t hlc, std::string_view value) {
  return encode({.version = {hlc, kNode}, .value = value});
}
std::string tombstone(uint64_t hlc) {
  return encode({.version = {hlc, kNode}, .tombstone = true});
}

StorageRequest merge(std::string key, std::string record, uint64_t now_ms = 0) {
  return {.tag = 0, .op = MergeRecord{1, std::move(key), std::move(record), now_ms}};
}
StorageRequest read(std::string key, uint32_t partition = 1) {
  return {.tag = 0, .op = ReadRecord{partition, std::move(key)}};
}
StorageRequest write_meta(std::string name, std::string value) {
  return {.tag = 0, .op = WriteMeta{{{std::move(name), std::move(value)}}}};
}
StorageRequest read_meta(std::vector<std::string> names) {
  return {.tag = 0, .op = ReadMeta{std::move(names)}};
}
StorageRequest read_usage() {
  return {.tag = 0, .op = ReadUsage{}};
}

template <typename T>
T get(const StorageResult& result) {
  REQUIRE(result.status.ok());
  return std::get<T>(result.value);
}
std::string record_in(const StorageResult& result) {
  return get<ReadRecordResult>(result).record;
}

template <typename... R>
std::vector<StorageRequest> batch(R... requests) {
  std::vector<StorageRequest> all;
  (all.push_back(std::move(requests)), ...);
  for (size_t i = 0; i < all.size(); ++i) all[i].tag = 100 + i;
  return all;
}

// What a client's SET comes as.
StorageRequest client_write(std::string key, std::string record) {
  return {.tag = 0, .op = MergeRecord{1, std::move(key), std::move(record), 0, Origin::kClient}};
}

struct Fixture {
  Fixture() { engine.multi_gets = 0; }

  FaultyEngine engine;
  std::unique_ptr<BatchExecutor> executor = std::make_unique<BatchExecutor>(engine);

  std::vector<StorageResult> run(std::vector<StorageRequest> requests, bool sync = true) {
    return executor->execute_writes(requests, sync);
  }
  std::string stored(const std::string& key) {
    auto requests = batch(read(key));
    return record_in(executor->execute_reads(requests)[0]);
  }
  uint64_t keys() { return live_keys(*executor); }
  // A new life that finds this summary.
  void restart_with_bound(uint64_t version_bound) {
    pb::StoreSummary summary;
    summary.set_version_bound(version_bound);
    const Mutation mutation{summary_key(), summary.SerializeAsString()};
    REQUIRE(engine.write(std::span(&mutation, 1), true).ok());
    restart();
  }
  void restart() {
    executor = std::make_unique<BatchExecutor>(engine);
    engine.multi_gets = 0;
  }
};

TEST_CASE_FIXTURE(Fixture, "batch executor: a batch costs one read and one synced write") {
  const auto results = run(batch(merge("a", value_record(1, "x")), merge("b", value_record(2, "y")),
                                 merge("a", value_record(3, "z")), write_meta("m", "1"), read("a"),
                                 read_meta({"m"})));
  CHECK(engine.multi_gets == 1);
  CHECK(engine.writes == 1);
  CHECK(engine.synced_writes == 1);
  REQUIRE(results.size() == 6);
  for (size_t i = 0; i < results.size(); ++i) CHECK(results[i].tag == 100 + i);
  engine.crash();
  CHECK(stored("a") == value_record(3, "z"));
  CHECK(stored("b") == value_record(2, "y"));
}

TEST_CASE_FIXTURE(Fixture, "batch executor: later requests of a batch see earlier ones") {
  const auto results =
      run(batch(read("a"), merge("a", value_record(2, "x")), read("a"), merge("a", tombstone(3)),
                merge("a", value_record(1, "old")), read("a"), write_meta("m", "1"),
                read_meta({"n", "m"}), write_meta("m", "2"), read_meta({"m"})));
  CHECK(record_in(results[0]).empty());
  CHECK_FALSE(get<MergeRecordResult>(results[1]).existed);
  CHECK(record_in(results[2]) == value_record(2, "x"));
  CHECK(get<MergeRecordResult>(results[3]).existed);
  CHECK(get<MergeRecordResult>(results[3]).stored == Version{3, kNode});
  CHECK_FALSE(get<MergeRecordResult>(results[4]).existed);
  CHECK(get<MergeRecordResult>(results[4]).stored == Version{3, kNode});  // it was stale
  CHECK(record_in(results[5]) == tombstone(3));
  CHECK(get<ReadMetaResult>(results[7]).values ==
        std::vector<std::optional<std::string>>{std::nullopt, "1"});
  CHECK(get<ReadMetaResult>(results[9]).values == std::vector<std::optional<std::string>>{"2"});
}

TEST_CASE_FIXTURE(Fixture, "batch executor: merges that change nothing write nothing") {
  run(batch(merge("a", value_record(2, "x"))));
  const auto results =
      run(batch(merge("a", value_record(2, "x")), merge("a", value_record(1, "old"))));
  CHECK(engine.writes == 1);
  CHECK(get<MergeRecordResult>(results[0]).stored == Version{2, kNode});
  CHECK(get<MergeRecordResult>(results[1]).stored == Version{2, kNode});
  CHECK(run({}).empty());
}

TEST_CASE_FIXTURE(Fixture, "batch executor: a value that has expired did not exist") {
  run(batch(merge("a", encode({.version = {2, kNode}, .value = "x", .expiry_ms = 10}))));
  CHECK(get<MergeRecordResult>(run(batch(merge("a", tombstone(1), 9)))[0]).existed);
  CHECK_FALSE(get<MergeRecordResult>(run(batch(merge("a", tombstone(1), 10)))[0]).existed);
}

TEST_CASE_FIXTURE(Fixture, "batch executor: an old expiry joins the old value that it finds") {
  const Version version{2, kNode};
  const Expiry expiry{.version = {3, kNode}, .of = version, .expires_at = 10};
  run(batch(merge("a", encode({.version = version, .value = "x", .old = OldForm()}))));
  const auto results = run(batch(merge("a", encode({.old = OldForm{expiry}}))));
  CHECK(get<MergeRecordResult>(results[0]).stored == version);
  CHECK(stored("a") == encode({.version = version, .value = "x", .old = OldForm{expiry}}));
}

TEST_CASE_FIXTURE(Fixture,
                  "batch executor: a failed write fails every result and counts for nothing") {
  run(batch(merge("a", value_record(1, "x"))));
  engine.write_status = Status(StatusCode::kDiskFull, "no space");
  const auto results =
      run(batch(merge("a", value_record(2, "longer")), read("a"), write_meta("m", "1"),
                merge("b", "not a record"), merge("c", value_record(1, "x"))));
  CHECK(results[0].status.code() == StatusCode::kDiskFull);
  CHECK(results[1].status.code() == StatusCode::kDiskFull);  // it saw what was never written
  CHECK(results[2].status.code() == StatusCode::kDiskFull);
  CHECK(results[3].status.code() == StatusCode::kInvalidArgument);
  engine.write_status = {};
  CHECK(stored("a") == value_record(1, "x"));
  CHECK(keys() == 1);
}

TEST_CASE_FIXTURE(Fixture,
                  "batch executor: a key that cannot be read fails its own requests only") {
  engine.unreadable = {data_key(1, "bad"), meta_key("bad")};
  const auto results =
      run(batch(merge("bad", value_record(1, "x")), merge("good", value_record(1, "x")),
                read("bad"), read_meta({"bad", "m"}), read_meta({"m"})));
  CHECK(results[0].status.code() == StatusCode::kCorruption);
  CHECK(results[1].status.ok());
  CHECK(results[2].status.code() == StatusCode::kCorruption);
  CHECK(results[3].status.code() == StatusCode::kCorruption);
  CHECK(results[4].status.ok());
  CHECK(stored("good") == value_record(1, "x"));
}

TEST_CASE_FIXTURE(Fixture, "batch executor: a stored record that does not parse is corruption") {
  const std::vector<Mutation> damage{{data_key(1, "a"), "\x7f"}, {data_key(1, "b"), ""}};
  REQUIRE(engine.write(damage, true).ok());
  for (const char* key : {"a", "b"}) {
    const auto results = run(batch(read(key), merge(key, value_record(1, "x"))));
    CHECK(results[0].status.code() == StatusCode::kCorruption);
    CHECK(results[1].status.code() == StatusCode::kCorruption);
  }
}

TEST_CASE_FIXTURE(Fixture,
                  "batch executor: requests that make no sense are refused by themselves") {
  StorageRequest nowhere{.tag = 0, .op = MergeRecord{kPartitionsMax, "a", value_record(1, "x"), 0}};
  const auto results = run(batch(std::move(nowhere), read("a", ~0u), merge("a", ""),
                                 merge("a", "\x7f"), merge("a", value_record(1, "x"))));
  for (int i = 0; i < 4; ++i) CHECK(results[i].status.code() == StatusCode::kInvalidArgument);
  CHECK(results[4].status.ok());
}

TEST_CASE_FIXTURE(Fixture,
                  "batch executor: the daemon's own state is synced even when records are not") {
  run(batch(merge("a", value_record(1, "x"))), false);
  CHECK(engine.unsynced_batches() == 1);
  run(batch(write_meta("m", "1"), merge("b", value_record(1, "x"))), false);
  CHECK(engine.unsynced_batches() == 0);
  CHECK(executor->sync().ok());
  CHECK(engine.syncs == 0);  // nothing was left to sync
}

TEST_CASE_FIXTURE(Fixture, "batch executor: sync makes durable what was written without it") {
  run(batch(merge("a", value_record(1, "x"))), false);
  CHECK(executor->sync().ok());
  CHECK(executor->sync().ok());
  CHECK(engine.syncs == 1);
  engine.crash();
  CHECK(stored("a") == value_record(1, "x"));
}

TEST_CASE_FIXTURE(Fixture, "batch executor: the count of keys follows writes and crashes") {
  CHECK(keys() == 0);
  const auto in_batch =
      run(batch(client_write("a", value_record(1, "x")), merge("b", value_record(1, "x")),
                client_write("a", value_record(2, "y")), read_usage()));
  CHECK(keys() == 2);
  CHECK(get<ReadUsageResult>(in_batch[3]).bytes > 0);
  run(batch(client_write("b", value_record(3, "x")), merge("a", tombstone(3))));
  CHECK(keys() == 1);
  run(batch(client_write("a", value_record(4, "y"))), false);
  CHECK(keys() == 2);
  engine.crash();
  restart();
  CHECK(keys() == 1);  // as what it counts
}

TEST_CASE_FIXTURE(Fixture, "batch executor: a start reads a few values, whatever is stored") {
  std::vector<Mutation> records{{"d\x01", "no key of ours"}, {data_key(1, "bad"), "\x7f"}};
  for (uint64_t i = 1; i < 100; ++i) {
    records.push_back({data_key(1, std::to_string(i)), value_record(i, "x")});
  }
  REQUIRE(engine.write(records, true).ok());
  run(batch(merge("a", value_record(1, "x"))));
  engine.scans = 0;
  engine.multi_gets = 0;
  executor = std::make_unique<BatchExecutor>(engine);
  CHECK(engine.scans + engine.multi_gets == 5);
}

TEST_CASE_FIXTURE(Fixture, "batch executor: a client's write above what is stored reads nothing") {
  run(batch(merge("a", value_record(5, "old"))));
  restart_with_bound(5);
  const auto results = run(batch(client_write("a", value_record(6, "new")),
                                 client_write("b", value_record(7, "x")), read("a")));
  CHECK(engine.multi_gets == 0);
  CHECK(get<MergeRecordResult>(results[0]).stored == Version{6, kNode});
  CHECK(record_in(results[2]) == value_record(6, "new"));
  CHECK(stored("a") == value_record(6, "new"));
}

TEST_CASE_FIXTURE(Fixture, "batch executor: whatever else is merged reads what it joins") {
  run(batch(merge("a", value_record(5, "old"))));
  const Version version{9, kNode};
  const auto reads = [&](StorageRequest request) {
    restart_with_bound(5);
    run(batch(std::move(request)));
    return engine.multi_gets == 1;
  };
  CHECK(reads(merge("a", value_record(6, "x"))));  // a repair
  CHECK(reads(client_write("a", value_record(5, "x"))));
  CHECK(reads(client_write("a", tombstone(9))));  // says whether there was something
  CHECK(reads(client_write("a", encode({.version = version, .value = "x", .old = OldForm()}))));
  CHECK_FALSE(
      reads(client_write("a", encode({.version = version, .value = "x", .expiry_ms = 10}))));
}

TEST_CASE_FIXTURE(Fixture, "batch executor: a late write finds the newer one, over a crash too") {
  restart_with_bound(1);
  run(batch(client_write("a", value_record(5, "new")), client_write("b", value_record(6, "x"))));
  for (const bool crashed : {false, true}) {
    if (crashed) {
      engine.crash();
      restart();
    }
    const auto results = run(batch(client_write("a", value_record(4, "late"))));
    CHECK(get<MergeRecordResult>(results[0]).stored == Version{5, kNode});
    CHECK(stored("a") == value_record(5, "new"));
  }
  // The same with a bound that is too low: this is what it is there for.
  restart_with_bound(3);
  run(batch(client_write("a", value_record(4, "late"))));
  CHECK(stored("a") == value_record(4, "late"));
}

TEST_CASE_FIXTURE(Fixture, "batch executor: a write replaces an old record, which never returns") {
  const std::string old = encode({.version = {9, kNode}, .value = "old", .old = OldForm()});
  run(batch(merge("a", old)));
  run(batch(client_write("a", value_record(5, "x"))));
  CHECK(get<MergeRecordResult>(run(batch(merge("a", old)))[0]).stored == Version{5, kNode});
  CHECK(stored("a") == value_record(5, "x"));
}

TEST_CASE_FIXTURE(Fixture, "batch executor: a client's write heals a record that cannot be read") {
  for (const uint64_t version : {2, 3}) {
    engine.unreadable = {data_key(1, "a")};
    CHECK(run(batch(client_write("a", value_record(version, "x"))))[0].status.ok());
    engine.unreadable.clear();
    CHECK(stored("a") == value_record(version, "x"));
    restart_with_bound(version);
  }
}

TEST_CASE_FIXTURE(Fixture, "batch executor: when the summary is damaged, every write reads") {
  run(batch(client_write("a", value_record(5, "x"))));
  using Damage = std::optional<std::string>;
  for (const Damage& damaged : {Damage("\x7f"), Damage(""), Damage()}) {
    const Mutation damage{summary_key(), damaged};
    REQUIRE(engine.write(std::span(&damage, 1), true).ok());
    restart();
    const auto results = run(batch(client_write("a", value_record(4, "late"))));
    CHECK(get<MergeRecordResult>(results[0]).stored == Version{5, kNode});
  }
}

TEST_CASE(
    "batch executor: requests whose values are too much to hold at once wait for a next call") {
  FaultyEngine engine;
  const auto executor = std::make_unique<BatchExecutor>(engine, 3000);
  std::vector<StorageRequest> filling;
  for (int i = 0; i < 40; ++i) {
    filling.push_back(merge("k" + std::to_string(i), value_record(1, std::string(1000, 'x'))));
  }
  while (!filling.empty()) executor->execute_writes(filling, true);

  for (const bool reads_only : {true, false}) {
    engine.multi_gets = 0;
    std::vector<StorageRequest> requests;
    for (uint64_t i = 0; i < 40; ++i) {
      const std::string key = "k" + std::to_string(i);
      requests.push_back(reads_only ? read(key) : merge(key, tombstone(2)));
      requests.back().tag = 2 * i;
      // One more of the first key: it needs nothing that is not there, and keeps its place.
      requests.push_back(read("k0"));
      requests.back().tag = 2 * i + 1;
    }
    uint64_t next_tag = 0;
    while (!requests.empty()) {
      const auto results =
          reads_only ? executor->execute_reads(requests) : executor->execute_writes(requests, true);
      // Eight keys are read, 8000 bytes; one of them is the first again.
      CHECK(results.size() <= 16);
      for (const StorageResult& result : results) {
        REQUIRE(result.status.ok());
        CHECK(result.tag == next_tag++);
      }
    }
    CHECK(next_tag == 80);
    CHECK(engine.multi_gets >= 5);
  }
  std::vector<StorageRequest> last = batch(read("k39"));
  CHECK(record_in(executor->execute_reads(last)[0]) == tombstone(2));
}

TEST_CASE("batch executor: many reads of one record are not copied all at once") {
  FaultyEngine engine;
  const auto executor = std::make_unique<BatchExecutor>(engine, 3000);
  auto requests = batch(merge("k", value_record(1, std::string(1000, 'x'))));
  executor->execute_writes(requests, true);
  requests.assign(10, read("k"));
  CHECK(executor->execute_reads(requests).size() == 3);
  CHECK(requests.size() == 7);
  for (StorageRequest& request : requests) std::get<ReadRecord>(request.op).record_bytes_max = 500;
  CHECK(executor->execute_reads(requests).size() == 7);
}

TEST_CASE("batch executor: a request that alone is too much is run all the same") {
  FaultyEngine engine;
  const auto executor = std::make_unique<BatchExecutor>(engine, 100);
  std::vector<std::string> names;
  std::vector<StorageRequest> requests;
  for (int i = 0; i < 30; ++i) {
    names.push_back("n" + std::to_string(i));
    requests.push_back(write_meta(names.back(), std::string(1000, 'x')));
  }
  while (!requests.empty()) executor->execute_writes(requests, true);
  requests =
      batch(read_meta(names), read_meta(std::vector<std::string>(names.rbegin(), names.rend())),
            read_meta({"a", "b", "c", "d", "e"}));
  const auto first = executor->execute_reads(requests);
  // The second needs nothing else, the third does.
  REQUIRE(first.size() == 2);
  for (const StorageResult& result : first) {
    CHECK(get<ReadMetaResult>(result).values.size() == 30);
  }
  REQUIRE(requests.size() == 1);
  CHECK(executor->execute_reads(requests).at(0).tag == 102);
}

}  // namespace
}  // namespace torc::storage::batch_executor_test

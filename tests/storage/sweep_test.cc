// Garbage that goes in bulk, and values that shed their bytes, in a store on disk.
#include <doctest/doctest.h>

#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "storage/engine/memory_engine.h"
#include "storage/records/reconcile.h"
#include "storage/rocks/rocks_engine.h"
#include "tests/storage/counting.h"
#include "tests/storage/purging.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::sweep_test {
namespace {

constexpr uint32_t kPartition = 3;
constexpr Version kWritten{5, NodeId{1}};

RecordView expiring(std::string_view value, uint64_t expires_at) {
  return {.version = kWritten, .value = value, .expiry_ms = expires_at};
}

template <typename Result, typename Op>
Result ask(BatchExecutor& executor, Op op) {
  std::vector<StorageRequest> requests{{0, std::move(op)}};
  StorageResult result = executor.execute_writes(requests, true).at(0);
  REQUIRE(result.status.ok());
  return std::get<Result>(std::move(result.value));
}

void store(BatchExecutor& executor, const std::string& prefix, int count,
           const RecordView& record) {
  std::vector<StorageRequest> requests;
  requests.reserve(count);
  for (int k = 0; k < count; ++k)
    requests.push_back({0, MergeRecord{kPartition, prefix + std::to_string(k), encode(record), 0}});
  while (!requests.empty()) REQUIRE(executor.execute_writes(requests, false).back().status.ok());
}

std::string read(BatchExecutor& executor, const std::string& key) {
  return ask<ReadRecordResult>(executor, ReadRecord{kPartition, key}).record;
}

// Whether the engine's records come to have fewer bytes than this, garbage included.
bool shrinks_below(Engine& engine, size_t bytes_max) {
  const KeyRange all = data_range();
  for (int look = 0; look < 600; ++look) {
    size_t bytes = 0;
    const auto add = [&](std::string_view, std::string_view value) {
      bytes += value.size();
      return true;
    };
    REQUIRE(engine.scan(all.begin, all.end, add).ok());
    if (bytes < bytes_max) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  return false;
}

TEST_CASE("sweep: purged records stay hidden over a restart, and a compaction drops them") {
  const TempDir dir;
  const auto engine = RocksEngine::open(dir.data()).value();
  auto executor = std::make_unique<BatchExecutor>(*engine);
  const std::string value(100, 'v');
  store(*executor, "expired", 100'000, expiring(value, 1000));
  store(*executor, "kept", 1000, expiring("v", 1001));
  const Purged purged = purge_partition(*executor, {.partition = kPartition, .mark = {10, 1000}});
  CHECK(purged.records == 100'000);
  CHECK(shrinks_below(*engine, 100'000));

  store(*executor, "late", 1, expiring("v", 1000));
  executor = std::make_unique<BatchExecutor>(*engine);
  CHECK(read(*executor, "expired7").empty());
  CHECK(read(*executor, "late0").empty());
  CHECK(read(*executor, "kept7") == encode(expiring("v", 1001)));
  CHECK(live_keys(*executor) == 1000);
}

TEST_CASE("sweep: flushed records stay hidden over a restart, and a compaction drops them") {
  const TempDir dir;
  const auto engine = RocksEngine::open(dir.data()).value();
  auto executor = std::make_unique<BatchExecutor>(*engine);
  const std::string value(100, 'v');
  const RecordView before{.version = kWritten, .value = value};
  const RecordView after{.version = {4, NodeId{1}}, .value = "v", .flush = 7};
  const std::string other = stored_key(1, "other");
  const std::string own = std::string(kReservedPrefix) + "own";
  store(*executor, "k", 100'000, before);
  for (const std::string& prefix : {other, own}) store(*executor, prefix, 1, before);
  const auto listed = [&](Database database) {
    const ReadRange range{kPartition, 0, 1000, 1 << 20, {}, 0, database};
    const RangeKeys keys = ask<ReadRangeResult>(*executor, range).keys;
    size_t count = 0;
    for ([[maybe_unused]] const auto& key : keys) ++count;
    return count;
  };
  ask<WriteMetaResult>(*executor, MarkFlushes{{7}});
  CHECK(live_keys(*executor) == 1);
  CHECK(listed(0) == 0);
  CHECK(listed(1) == 2);
  CHECK(shrinks_below(*engine, 100'000));

  store(*executor, "k", 1, after);
  store(*executor, "k", 2, before);
  executor = std::make_unique<BatchExecutor>(*engine);
  CHECK(read(*executor, "k0") == encode(after));
  CHECK(read(*executor, "k1").empty());
  CHECK(read(*executor, other + "0") == encode(before));
  CHECK(read(*executor, own + "0") == encode(before));
  CHECK(listed(0) == 3);
}

TEST_CASE("sweep: expired values shed their bytes, and the copy still compares equal") {
  const TempDir dir;
  const auto engine = RocksEngine::open(dir.data()).value();
  BatchExecutor executor(*engine);
  const std::string value(10'000, 'v');
  store(executor, "expired", 1000, expiring(value, 1000));
  store(executor, "alive", 1, expiring(value, 1001));
  const ReadDigest whole{.partition = kPartition, .bytes_max = SIZE_MAX, .now_ms = 1000};
  const PartitionDigest before = ask<ReadDigestResult>(executor, whole).digest;
  CHECK(before.expired_bytes == 1000 * value.size());
  CHECK(ask<ShedValuesResult>(executor, ShedValues{1000, before.expired_bytes}).is_giving_back);
  CHECK(shrinks_below(*engine, 100'000));
  const PartitionDigest after = ask<ReadDigestResult>(executor, whole).digest;
  CHECK(after.leaves == before.leaves);
  CHECK(after.expired_bytes == 0);
  CHECK(read(executor, "alive0") == encode(expiring(value, 1001)));

  RecordView renewed = expiring(value, 5000);
  renewed.version.hlc = 6;
  store(executor, "expired", 1, renewed);
  CHECK(read(executor, "expired0") == encode(renewed));
}

TEST_CASE("sweep: a marker wins over older values, loses to its own bytes, and is never live") {
  const RecordView whole = expiring("value", 1000);
  const RecordView marker = shed(whole);
  const RecordView older{.version = {4, NodeId{1}}, .value = "older"};
  std::string siblings;
  CHECK(join(marker, whole, siblings) == whole);
  CHECK(join(whole, marker, siblings) == whole);
  CHECK(join(older, marker, siblings) == marker);
  CHECK(RecordView::parse(encode(marker)) == marker);
  CHECK_FALSE(marker.is_live(0));
  CHECK(is_bare_value(encode(older)));
  CHECK_FALSE(is_bare_value(encode(whole)));
}

TEST_CASE("sweep: compactions follow a mark only once it is durable") {
  struct Spy : MemoryEngine {
    void sweep_with(const std::shared_ptr<const Sweeper>& given) override { sweeper = given; }
    std::shared_ptr<const Sweeper> sweeper;
  } engine;
  BatchExecutor executor(engine);
  store(executor, "k", 1, {.version = kWritten, .tombstone = true});
  purge_partition(executor, {.partition = kPartition, .mark = {10, 0}});
  CHECK(read(executor, "k0").empty());
  CHECK(engine.sweeper->marks.of(kPartition) == PurgeMark{});
  REQUIRE(executor.sync().ok());
  CHECK(engine.sweeper->marks.of(kPartition) == PurgeMark{10, 0});
}

TEST_CASE("usage: the bytes to send are those before compression") {
  const TempDir dir;
  const auto engine = RocksEngine::open(dir.data()).value();
  BatchExecutor executor(*engine);
  const std::string value(1000, 'v');
  store(executor, "k", 20'000, {.version = kWritten, .value = value});
  const KeyRange all = data_range();
  engine->give_back(all.begin, all.end);  // writes them to a table
  ReadUsageResult usage;
  for (int look = 0; look < 600; ++look) {
    usage = ask<ReadUsageResult>(executor, ReadUsage{});
    if (usage.bytes * 4 < usage.uncompressed_bytes) break;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  CHECK(usage.bytes < 5'000'000);
  CHECK(usage.uncompressed_bytes == doctest::Approx(21e6).epsilon(0.2));
}

}  // namespace
}  // namespace torc::storage::sweep_test

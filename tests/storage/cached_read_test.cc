#include <doctest/doctest.h>

#include "storage/executor/batch_executor.h"
#include "storage/records/record.h"
#include "storage/rocks/rocks_engine.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::cached_read_test {
namespace {

StorageRequest read(const std::string& key) {
  return {7, ReadRecord{.partition = 3, .key = key}};
}

TEST_CASE("batch: a read of a record in memory gives at once what the disk would") {
  const TempDir dir;
  const auto engine = *RocksEngine::open(dir.path());
  BatchExecutor executor(*engine);
  const auto cached = [&](StorageRequest request) { return executor.execute_cached(request); };
  CHECK_FALSE(cached(read("k")));

  for (const uint64_t hlc : {100, 200}) {
    const std::string record = encode({.version = {hlc, NodeId{1}}, .value = "value"});
    std::vector<StorageRequest> writes{{0, MergeRecord{3, "k", record, 0, Origin::kClient}}};
    REQUIRE(executor.execute_writes(writes, true).front().status.ok());
    const auto found = cached(read("k"));
    REQUIRE(found);
    std::vector<StorageRequest> reads{read("k")};
    const StorageResult on_disk = std::move(executor.execute_reads(reads).front());
    CHECK(found->tag == 7);
    CHECK(found->status.ok());
    CHECK(found->disk_mark == on_disk.disk_mark);
    for (const StorageResult* result : {&*found, &on_disk}) {
      CHECK(std::get<ReadRecordResult>(result->value).record == record);
    }
  }
  // The value of a record above the limit is left out, where others read it whole.
  std::vector<StorageRequest> reads{read("k"), read("k"), read("absent")};
  const std::string whole = std::get<ReadRecordResult>(cached(reads[0])->value).record;
  std::get<ReadRecord>(reads[0].op).record_bytes_max = whole.size() - 1;
  std::get<ReadRecord>(reads[1].op).record_bytes_max = whole.size();
  CHECK(std::get<ReadRecordResult>(cached(reads[0]).value().value).left_out == 5);
  const auto results = executor.execute_reads(reads);
  REQUIRE(results.size() == 3);
  const auto outline = std::get<ReadRecordResult>(results[0].value);
  CHECK(outline.left_out == 5);
  CHECK(outline.record + "value" == whole);
  CHECK(std::get<ReadRecordResult>(results[1].value).record == whole);
  CHECK(std::get<ReadRecordResult>(results[1].value).left_out == 0);
  CHECK(std::get<ReadRecordResult>(results[2].value).record.empty());

  std::vector<StorageRequest> drop{{0, DropPartitions{.partitions = {3}}}};
  REQUIRE(executor.execute_writes(drop, true).front().status.ok());
  CHECK_FALSE(cached(read("k")));
}

TEST_CASE("batch: the summary of a large record needs no disk, unless it is long") {
  const TempDir dir;
  const auto engine = *RocksEngine::open(dir.path());
  BatchExecutor executor(*engine);
  const std::string value(kLargeRecordBytes, 'v');
  uint64_t hlc = 100;
  for (const std::string& log : {std::string(), std::string(50, 'l'), std::string(1000, 'l')}) {
    const std::string record = encode({.version = {++hlc, NodeId{1}}, .value = value, .log = log});
    std::vector<StorageRequest> writes{{0, MergeRecord{3, "k", record, 0, Origin::kClient}}};
    REQUIRE(executor.execute_writes(writes, true).front().status.ok());
    StorageRequest request = read("k");
    CHECK_FALSE(executor.execute_cached(request));
    std::get<ReadRecord>(request.op).record_bytes_max = 100;
    std::get<ReadRecord>(request.op).seen_bytes = record.size();
    const auto found = executor.execute_cached(request);
    REQUIRE(found.has_value() == (log.size() < 1000));
    if (!found) continue;
    const auto& summary = std::get<ReadRecordResult>(found->value);
    CHECK(summary.left_out == value.size());
    CHECK(summary.record == record.substr(0, record.size() - value.size()));
  }
}

}  // namespace
}  // namespace torc::storage::cached_read_test

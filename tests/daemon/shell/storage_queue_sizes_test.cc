#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "daemon/shell/storage_queue.h"
#include "storage/key_codec.h"
#include "storage/record.h"
#include "storage/rocks_engine.h"
#include "tests/storage/temp_dir.h"

namespace torc::shell::storage_queue_sizes_test {
namespace {

TEST_CASE(
    "storage queue: after a start, a small read does not wait for large ones of unknown size") {
  constexpr uint64_t kLarge = 20;  // so many; a small record and an absent key follow
  const storage::TempDir dir;
  auto engine = storage::RocksEngine::open(dir.data()).value();
  for (uint64_t i = 0; i <= kLarge; ++i) {
    const std::string value(i < kLarge ? 8 << 20 : 1, 'v');
    const std::vector<storage::Mutation> write{
        {storage::data_key(0, std::to_string(i)),
         storage::encode({.version = {1, NodeId{1}}, .value = value})}};
    REQUIRE(engine->write(write, false).ok());
  }
  engine.reset();
  engine = storage::RocksEngine::open(dir.data()).value();
  storage::BatchExecutor executor(*engine);
  StorageQueue queue(executor, true, [] {}, {.wait_ms_max = 60'000});
  std::vector<storage::StorageRequest> reads;
  for (uint64_t i = 0; i < kLarge + 2; ++i)
    reads.push_back({i, storage::ReadRecord{
                            .partition = 0, .key = std::to_string(i), .record_bytes_max = 1024}});
  queue.submit(reads);
  REQUIRE(queue.stop().ok());
  std::vector<storage::StorageResult> results;
  queue.take_completed(results);
  REQUIRE(results.size() == kLarge + 2);
  size_t sent_back = 0;
  for (const storage::StorageResult& result : results) {
    if (result.status.ok()) continue;
    ++sent_back;
    CHECK(result.tag < kLarge);
    CHECK(std::get<storage::RecordSeemsLarge>(result.value).bytes >= storage::kLargeRecordBytes);
  }
  CHECK(sent_back >= kLarge / 2);
  CHECK(queue.counters().reads.requests == results.size() - sent_back);
}

}  // namespace
}  // namespace torc::shell::storage_queue_sizes_test

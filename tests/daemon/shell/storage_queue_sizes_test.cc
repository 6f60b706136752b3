#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "daemon/shell/storage_queue.h"
#include "storage/keys/key_codec.h"
#include "storage/records/record.h"
#include "storage/rocks/rocks_engine.h"
#include "tests/storage/temp_dir.h"

namespace torc::shell::storage_queue_sizes_test {
namespace {

constexpr uint64_t kLarge = 20;  // so many; a small record and an absent key follow

// Runs a request for each of these keys after a start, and returns those that are sent back.
std::vector<storage::StorageResult> sent_back_of(auto request_for) {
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
  std::vector<storage::StorageRequest> requests;
  for (uint64_t i = 0; i < kLarge + 2; ++i) requests.push_back({i, request_for(std::to_string(i))});
  queue.submit(requests);
  REQUIRE(queue.stop().ok());
  std::vector<storage::StorageResult> results;
  queue.take_completed(results);
  REQUIRE(results.size() == kLarge + 2);
  const size_t done = std::erase_if(results, [](const auto& result) { return result.status.ok(); });
  CHECK(queue.counters().reads.requests + queue.counters().writes.requests == done);
  for (const storage::StorageResult& result : results) CHECK(result.tag < kLarge);
  return results;
}

TEST_CASE(
    "storage queue: after a start, a small read does not wait for large ones of unknown size") {
  const auto results = sent_back_of([](const std::string& key) {
    return storage::ReadRecord{.partition = 0, .key = key, .record_bytes_max = 1024};
  });
  CHECK(results.size() >= kLarge / 2);
  for (const storage::StorageResult& result : results)
    CHECK(std::get<storage::RecordSeemsLarge>(result.value).bytes >= storage::kLargeRecordBytes);
}

TEST_CASE("storage queue: likewise, batches with such keys are refused") {
  const auto read = [](const std::string& key) {
    storage::ReadRecords reads{.keys = storage::data_key(0, key), .record_bytes_max = 1024};
    reads.items.push_back({.key_end = static_cast<uint32_t>(reads.keys.size())});
    return reads;
  };
  CHECK(sent_back_of(read).size() >= kLarge / 2);
}

}  // namespace
}  // namespace torc::shell::storage_queue_sizes_test

#include "daemon/shell/storage_queue.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <condition_variable>
#include <map>
#include <mutex>
#include <thread>

#include "storage/engine/memory_engine.h"
#include "storage/records/record.h"
#include "storage/rocks/rocks_engine.h"
#include "tests/daemon/shell/gated_engine.h"
#include "tests/storage/temp_dir.h"

namespace torc::shell::storage_queue_test {
namespace {

using storage::BatchExecutor;
using storage::MergeRecord;
using storage::MergeRecordResult;
using storage::ReadRecord;
using storage::ReadRecordResult;
using storage::StorageRequest;
using storage::StorageResult;
using storage::WriteMeta;

std::string record(uint64_t hlc, std::string_view value = "value") {
  return storage::encode({.version = {hlc, NodeId{1}}, .value = value});
}
StorageRequest merge(uint64_t tag, std::string key, uint64_t hlc) {
  return {tag, MergeRecord{0, std::move(key), record(hlc), 0}};
}
StorageRequest read(uint64_t tag, std::string key) {
  return {tag, ReadRecord{0, std::move(key)}};
}

// Stands for the event loop: sleeps until it is woken, then takes what has completed.
class Loop {
 public:
  void wake() {
    const std::lock_guard lock(mutex_);
    ++wakes_;
    changed_.notify_one();
  }
  std::vector<StorageResult> collect(StorageQueue& queue, size_t count) {
    std::vector<StorageResult> all;
    while (all.size() < count) {
      {
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [&] { return wakes_ > seen_; });
        seen_ = wakes_;
      }
      std::vector<StorageResult> some;
      queue.take_completed(some);
      all.insert(all.end(), some.begin(), some.end());
    }
    return all;
  }
  int wakes() {
    const std::lock_guard lock(mutex_);
    return wakes_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  int wakes_ = 0;
  int seen_ = 0;
};

struct Fixture {
  GatedEngine engine;
  std::unique_ptr<BatchExecutor> executor = std::make_unique<BatchExecutor>(engine);
  Loop loop;

  std::unique_ptr<StorageQueue> queue(bool sync = true, StorageQueueLimits limits = {}) {
    return std::make_unique<StorageQueue>(*executor, sync, [this] { loop.wake(); }, limits);
  }
};

TEST_CASE_FIXTURE(Fixture,
                  "storage queue: answers every request once, writes in order and durable") {
  const auto q = queue();
  for (uint64_t tag = 1; tag <= 100; ++tag) q->submit(merge(tag, "key", tag));
  const auto results = loop.collect(*q, 100);
  REQUIRE(results.size() == 100);
  for (uint64_t tag = 1; tag <= 100; ++tag) {
    const StorageResult& result = results[tag - 1];
    CHECK(result.tag == tag);
    CHECK(std::get<MergeRecordResult>(result.value).stored.hlc == tag);
  }
  engine.crash();
  q->submit(read(101, "key"));
  const auto answer = loop.collect(*q, 1);
  CHECK(std::get<ReadRecordResult>(answer.at(0).value).record == record(100));
}

TEST_CASE_FIXTURE(Fixture, "storage queue: what waits while the disk is busy becomes one batch") {
  const auto q = queue();
  engine.gate.shut();
  q->submit(merge(0, "key", 1));
  engine.gate.wait_until_somebody_is_stuck();
  for (uint64_t tag = 1; tag <= 50; ++tag) q->submit(merge(tag, "key" + std::to_string(tag), 1));
  CHECK(q->counters().writes.queued == 51);
  engine.gate.open();
  CHECK(loop.collect(*q, 51).size() == 51);
  const auto writes = q->counters().writes;
  CHECK(writes.batches == 2);
  CHECK(writes.largest_batch == 50);
  CHECK(writes.requests == 51);
  CHECK(writes.queued == 0);
}

TEST_CASE_FIXTURE(Fixture, "storage queue: many completions that nobody has taken wake once") {
  const auto q = queue();
  for (uint64_t tag = 0; tag < 20; ++tag) q->submit(merge(tag, "key", tag + 1));
  REQUIRE(q->stop().ok());
  CHECK(loop.wakes() == 1);
  std::vector<StorageResult> results;
  q->take_completed(results);
  CHECK(results.size() == 20);
}

TEST_CASE_FIXTURE(Fixture, "storage queue: a batch is bounded in requests and in bytes") {
  const std::string big(1000, 'x');
  struct Case {
    StorageQueueLimits limits;
    uint64_t batches;
    uint64_t largest_batch;
  };
  for (const Case& c :
       {Case{{.synced_batch_requests_max = 10}, 1 + 3, 10},
        Case{{.batch_bytes_max = 2000}, 1 + 13, 2}, Case{{.batch_requests_max = 10}, 1 + 1, 25}}) {
    const auto q = queue(true, c.limits);
    engine.gate.shut();
    q->submit(merge(0, "key", 1));
    engine.gate.wait_until_somebody_is_stuck();
    std::vector<StorageRequest> many;
    for (uint64_t tag = 1; tag <= 25; ++tag) {
      many.push_back({tag, MergeRecord{0, "key", record(tag, big), 0}});
    }
    q->submit(many);
    CHECK(many.empty());
    engine.gate.open();
    const auto results = loop.collect(*q, 26);
    for (uint64_t tag = 0; tag <= 25; ++tag) CHECK(results.at(tag).tag == tag);
    CHECK(q->counters().writes.batches == c.batches);
    CHECK(q->counters().writes.largest_batch == c.largest_batch);
  }
}

TEST_CASE_FIXTURE(Fixture,
                  "storage queue: a full lane refuses records, but never the daemon's state") {
  for (const StorageQueueLimits limits :
       {StorageQueueLimits{.queue_requests_max = 8},
        StorageQueueLimits{.queue_bytes_max = 8 * (1000 + sizeof(StorageRequest))}}) {
    const auto q = queue(true, limits);
    engine.gate.shut();
    for (uint64_t tag = 0; tag < 8; ++tag) {
      q->submit({tag, MergeRecord{0, "key", record(1, std::string(1000, 'x')), 0}});
    }
    q->submit(merge(100, "key", 2));
    const auto refused = loop.collect(*q, 1);
    CHECK(refused.at(0).tag == 100);
    CHECK(refused.at(0).status.code() == StatusCode::kBusy);
    CHECK(q->counters().writes.refused == 1);
    q->submit({101, WriteMeta{{{"name", "value"}}}});
    q->submit({104, storage::CloseSnapshot{1}});
    q->submit(read(102, "key"));  // the other lane has room
    engine.gate.open();
    for (const StorageResult& result : loop.collect(*q, 11)) CHECK(result.status.ok());
    q->submit(merge(103, "key", 3));
    CHECK(loop.collect(*q, 1).at(0).status.ok());
  }
}

TEST_CASE_FIXTURE(Fixture, "storage queue: a full lane still reads the daemon's state and usage") {
  const auto q = queue(true, {.queue_requests_max = 1});
  std::vector<StorageRequest> requests{
      read(0, "a"), read(1, "b"), {2, storage::ReadMeta{{"name"}}}, {3, storage::ReadUsage{}}};
  q->submit(requests);
  for (const auto& result : loop.collect(*q, 4)) CHECK(result.status.ok() == (result.tag != 1));
}

TEST_CASE_FIXTURE(Fixture, "storage queue: stopping runs what was submitted and makes it durable") {
  for (const bool sync : {true, false}) {
    const auto q = queue(sync);
    std::vector<StorageRequest> requests;
    for (uint64_t tag = 0; tag < 3000; ++tag) {
      requests.push_back(merge(tag, "key" + std::to_string(tag), 1));
      requests.push_back(read(3000 + tag, "key"));
    }
    q->submit(requests);
    CHECK(q->stop().ok());
    std::vector<StorageResult> results;
    q->take_completed(results);
    CHECK(results.size() == 6000);
    CHECK(engine.unsynced_batches() == 0);
    CHECK(q->stop().ok());
  }
}

TEST_CASE_FIXTURE(Fixture, "storage queue: with interval durability the sync follows the answer") {
  const auto q = queue(false, {.sync_interval_ms = 5});
  engine.failing_syncs = 1;  // and is tried again
  q->submit(merge(0, "key", 1));
  CHECK(loop.collect(*q, 1).at(0).status.ok());
  while (engine.unsynced_batches() > 0) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  CHECK(q->counters().failed_syncs == 1);
}

TEST_CASE_FIXTURE(Fixture, "storage queue: a last sync that fails is told by stop") {
  const auto q = queue(false);
  engine.failing_syncs = 1000;
  q->submit(merge(0, "key", 1));
  CHECK(q->stop().code() == StatusCode::kIoError);
}

TEST_CASE_FIXTURE(Fixture, "storage queue: reads wait until somebody takes what was read before") {
  constexpr uint64_t kReads = 100;
  constexpr size_t kValueBytes = 10'000;
  constexpr size_t kResultBytes = kValueBytes + sizeof(StorageResult) + 100;
  executor = std::make_unique<BatchExecutor>(engine, 50'000);
  const auto q = queue(true, {.completed_bytes_max = 50'000});
  q->submit({0, MergeRecord{0, "key", record(1, std::string(kValueBytes, 'x')), 0}});
  loop.collect(*q, 1);

  for (const bool somebody_takes : {true, false}) {
    std::vector<StorageRequest> requests;
    for (uint64_t tag = 0; tag < kReads; ++tag) {
      const std::string key = "key" + std::to_string(tag);
      q->submit({kReads, MergeRecord{0, key, record(1, std::string(kValueBytes, 'x')), 0}});
      loop.collect(*q, 1);
      requests.push_back(read(tag, key));
    }
    q->submit(requests);
    if (somebody_takes) {
      for (uint64_t seen = 0; seen < kReads;) {
        std::vector<StorageResult> results;
        q->take_completed(results);
        // What was there when there was room, and one call of the executor: it reads eight keys.
        CHECK(results.size() * kResultBytes <= 50'000 + 8 * kResultBytes);
        for (const StorageResult& result : results) {
          CHECK(result.tag == seen++);
          CHECK(result.status.ok());
        }
        std::this_thread::yield();
      }
      CHECK(q->counters().completed_bytes == 0);
      continue;
    }
    // At the end no results are taken until the threads have ended.
    CHECK(q->stop().ok());
    std::vector<StorageResult> results;
    q->take_completed(results);
    REQUIRE(results.size() == kReads);
    const auto answered = std::ranges::count_if(
        results, [](const StorageResult& result) { return result.status.ok(); });
    CHECK(static_cast<size_t>(answered) * kResultBytes <= 50'000 + 8 * kResultBytes);
    CHECK(results.back().status.code() == StatusCode::kBusy);
    CHECK(q->counters().reads.queued == 0);
  }
}

TEST_CASE_FIXTURE(Fixture, "storage queue: reads and writes pass a long scan") {
  const auto q = queue();
  q->submit(merge(0, "key", 1));
  loop.collect(*q, 1);
  engine.scan_gate.shut();
  q->submit({1, storage::ReadBlock{.partitions = {0}}});
  engine.scan_gate.wait_until_somebody_is_stuck();
  q->submit(merge(2, "key", 2));
  CHECK(loop.collect(*q, 1).at(0).tag == 2);
  q->submit(read(3, "key"));
  CHECK(loop.collect(*q, 1).at(0).tag == 3);
  CHECK(q->counters().scans.queued == 1);
  engine.scan_gate.open();
  const auto scanned = loop.collect(*q, 1);
  CHECK(scanned.at(0).tag == 1);
  CHECK(std::get<storage::ReadBlockResult>(scanned[0].value).summary.records == 1);
  CHECK(q->counters().scans.requests == 1);
  CHECK(q->counters().reads.requests == 1);
  CHECK(q->counters().writes.requests == 2);
}

TEST_CASE_FIXTURE(Fixture, "storage queue: scans wait until somebody takes what was read before") {
  const auto q = queue(true, {.completed_bytes_max = 10'000});
  q->submit({0, MergeRecord{0, "key", record(1, std::string(10'000, 'x')), 0}});
  loop.collect(*q, 1);
  for (uint64_t tag = 1; tag <= 3; ++tag) q->submit({tag, storage::ReadBlock{.partitions = {0}}});
  for (uint64_t tag = 1; tag <= 3; ++tag) {
    const auto results = loop.collect(*q, 1);
    REQUIRE(results.size() == 1);  // one block is all there is room for
    CHECK(results[0].tag == tag);
  }
}

TEST_CASE_FIXTURE(Fixture, "storage queue: reads that have waited too long are not run") {
  const auto q = queue(true, {.batch_requests_max = 2,
                              .queue_bytes_max = 6 * sizeof(StorageRequest),
                              .wait_ms_max = 2000});
  for (int round = 0; round < 2; ++round) {  // what was refused takes no room any more
    std::vector<StorageRequest> requests{read(0, ""), read(1, ""),
                                         read(2, ""), read(3, ""),
                                         read(4, ""), {5, storage::ReadMeta{{"name"}}}};
    engine.gate.shut();
    q->submit(requests);
    engine.gate.wait_until_somebody_is_stuck();
    std::this_thread::sleep_for(std::chrono::milliseconds(2050));
    engine.gate.open();
    for (const StorageResult& result : loop.collect(*q, 6)) {
      CHECK(result.status.ok() == (result.tag < 2 || result.tag == 5));
    }
  }
}

TEST_CASE_FIXTURE(Fixture, "storage queue: merges that have waited too long are not run either") {
  const auto q = queue(true, {.synced_batch_requests_max = 1, .wait_ms_max = 2000});
  std::vector<StorageRequest> requests{
      merge(0, "a", 1), merge(1, "b", 1), {2, WriteMeta{{{"name", "v"}}}}};
  engine.gate.shut();
  q->submit(requests);
  engine.gate.wait_until_somebody_is_stuck();
  std::this_thread::sleep_for(std::chrono::milliseconds(2050));
  engine.gate.open();
  for (const auto& result : loop.collect(*q, 3)) CHECK(result.status.ok() == (result.tag != 1));
}

TEST_CASE_FIXTURE(Fixture, "storage queue: it tells while the disk takes nothing") {
  const auto q = queue();
  for (const bool is_full : {true, false}) {
    engine.is_full = is_full;
    q->submit(merge(1, "key", 1));
    loop.collect(*q, 1);
    CHECK(q->counters().writes.has_failed == is_full);
  }
}

TEST_CASE("storage queue: threads that submit and take at once lose nothing") {
  storage::MemoryEngine engine;
  const auto executor = std::make_unique<BatchExecutor>(engine);
  Loop loop;
  StorageQueue queue(*executor, false, [&] { loop.wake(); });
  constexpr uint64_t kThreads = 4;
  constexpr uint64_t kRequests = 5000;
  std::vector<std::thread> threads;
  for (uint64_t t = 0; t < kThreads; ++t) {
    threads.emplace_back([&queue, t] {
      for (uint64_t i = 0; i < kRequests; ++i) {
        const uint64_t tag = t * kRequests + i;
        const std::string key = std::to_string(i % 10);
        queue.submit(i % 3 == 0 ? read(tag, key) : merge(tag, key, i + 1));
      }
    });
  }
  std::vector<int> answers(kThreads * kRequests);
  std::map<uint64_t, uint64_t> last_write_of_thread;
  for (const StorageResult& result : loop.collect(queue, answers.size())) {
    REQUIRE(result.status.ok());
    ++answers.at(result.tag);
    if (std::holds_alternative<MergeRecordResult>(result.value)) {
      uint64_t& last = last_write_of_thread[result.tag / kRequests];
      CHECK(result.tag >= last);
      last = result.tag;
    }
  }
  for (std::thread& thread : threads) thread.join();
  CHECK(std::ranges::count_if(answers, [](int n) { return n == 1; }) == std::ssize(answers));
  CHECK(queue.stop().ok());
  CHECK(queue.counters().writes.queued == 0);
}

TEST_CASE("storage queue: reads from memory stop at the limit of completed bytes, too") {
  const storage::TempDir dir;
  const auto engine = *storage::RocksEngine::open(dir.path());
  BatchExecutor executor(*engine);
  std::vector<StorageRequest> requests{
      {0, MergeRecord{0, "k", record(1, std::string(10'000, 'v')), 0, storage::Origin::kClient}}};
  REQUIRE(executor.execute_writes(requests, true).front().status.ok());
  StorageQueue queue(executor, true, [] {}, {.completed_bytes_max = 25'000});
  requests.assign(10, read(1, "k"));
  std::vector<StorageResult> results;
  queue.run_cached(requests, results);
  CHECK(results.size() == 3);
  CHECK(requests.size() == 7);
}

}  // namespace
}  // namespace torc::shell::storage_queue_test

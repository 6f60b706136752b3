#include "daemon/shell/storage_queue.h"

#include <sys/resource.h>

#include <algorithm>
#include <cassert>
#include <iterator>
#include <utility>

#include "daemon/shell/large_requests.h"

namespace torc::shell {
namespace {

using storage::StorageRequest;
using storage::StorageResult;

// Small, and of consequence: the daemon's own state, its health, and what gives space back.
bool is_always_taken(const StorageRequest& request) {
  return std::holds_alternative<storage::WriteMeta>(request.op) ||
         std::holds_alternative<storage::ReadMeta>(request.op) ||
         std::holds_alternative<storage::ReadUsage>(request.op) ||
         std::holds_alternative<storage::CloseSnapshot>(request.op) ||
         std::holds_alternative<storage::MarkFlushes>(request.op) ||
         std::holds_alternative<storage::DropPartitions>(request.op);
}

bool is_disk_failure(const StorageResult& result) {
  const StatusCode code = result.status.code();
  return code == StatusCode::kIoError || code == StatusCode::kDiskFull;
}

size_t bytes_of(const StorageRequest& request) {
  size_t bytes = sizeof(StorageRequest);
  if (const auto* read = std::get_if<storage::ReadRecord>(&request.op)) {
    bytes += read->key.size();
  } else if (const auto* merge = std::get_if<storage::MergeRecord>(&request.op)) {
    bytes += merge->key.size() + merge->record.size();
  } else if (const auto* reads = std::get_if<storage::ReadRecords>(&request.op)) {
    bytes += reads->keys.size() + reads->records.size();
  } else if (const auto* many = std::get_if<storage::MergeRecords>(&request.op)) {
    for (const auto& one : many->merges) bytes += sizeof one + one.key.size() + one.record.size();
  } else if (const auto* write = std::get_if<storage::WriteMeta>(&request.op)) {
    for (const auto& [name, value] : write->values) bytes += name.size() + value.size();
    for (const std::string& name : write->removed) bytes += name.size();
  } else if (const auto* block = std::get_if<storage::StoreBlock>(&request.op)) {
    bytes += block->block.size();
  }
  return bytes;
}

size_t bytes_of(const StorageResult& result) {
  size_t bytes = sizeof(StorageResult);
  if (const auto* read = std::get_if<storage::ReadRecordResult>(&result.value)) {
    bytes += read->record.size();
  } else if (const auto* reads = std::get_if<storage::ReadRecords>(&result.value)) {
    bytes += reads->keys.size() + reads->records.size();
  } else if (const auto* range = std::get_if<storage::ReadRangeResult>(&result.value)) {
    bytes += range->keys.bytes();
  } else if (const auto* scanned = std::get_if<storage::ReadBlockResult>(&result.value)) {
    bytes += scanned->block.size();
  } else if (const auto* large = std::get_if<storage::RecordSeemsLarge>(&result.value)) {
    bytes += large->key.size();
  }
  return bytes;
}

}  // namespace

StorageQueue::StorageQueue(storage::BatchExecutor& executor, bool sync, std::function<void()> wake,
                           StorageQueueLimits limits)
    : executor_(executor), sync_(sync), wake_(std::move(wake)), limits_(limits) {
  for (Lane& lane : lanes_) lane.thread = std::thread([this, &lane] { run(lane); });
}

StorageQueue::~StorageQueue() {
  static_cast<void>(stop());
}

void StorageQueue::submit(StorageRequest request) {
  enqueue(lane(storage::lane_of(request)), std::span(&request, 1));
}

void StorageQueue::submit(std::vector<StorageRequest>& requests) {
  std::array<size_t, storage::kLanes> counts{};
  for (const StorageRequest& request : requests) {
    ++counts[static_cast<size_t>(storage::lane_of(request))];
  }
  for (size_t i = 0; i < lanes_.size(); ++i) {
    if (counts[i] > 0) enqueue(lanes_[i], requests);
  }
  requests.clear();
}

void StorageQueue::run_cached(std::vector<StorageRequest>& requests,
                              std::vector<StorageResult>& results) {
  size_t bytes = 0;
  std::erase_if(requests, [&](StorageRequest& request) {
    if (bytes >= limits_.completed_bytes_max) return false;
    auto result = executor_.execute_cached(request);
    if (!result) return false;
    bytes += bytes_of(*result);
    results.push_back(*std::move(result));
    return true;
  });
}

void StorageQueue::enqueue(Lane& lane, std::span<StorageRequest> requests) {
  assert(!stopped_);
  std::vector<StorageRequest> refused;
  bool notify = false;
  {
    const std::lock_guard lock(lane.mutex);
    for (StorageRequest& request : requests) {
      // A request that was moved into the other lane still says what kind it was.
      if (&this->lane(storage::lane_of(request)) != &lane) continue;
      const bool full = lane.queued_bytes >= limits_.queue_bytes_max ||
                        lane.counters.queued >= limits_.queue_requests_max;
      if (full && !is_always_taken(request)) {
        ++lane.counters.refused;
        refused.push_back(std::move(request));
        continue;
      }
      lane.queued_bytes += bytes_of(request);
      ++lane.counters.queued;
      lane.waiting.push_back(std::move(request));
    }
    // A busy lane checks for new requests by itself.
    if (!lane.waiting.empty()) notify = std::exchange(lane.idle, false);
  }
  if (notify) lane.changed.notify_one();
  refuse(refused, "the storage queue is full");
}

void StorageQueue::run(Lane& lane) {
  // Scans, copies and jobs give way to requests (of one thread, in Linux).
  constexpr int kScansNice = 5;  // as compactions: with less, purges do not keep up with writes
  if (runs_one_by_one(lane)) setpriority(PRIO_PROCESS, 0, kScansNice);
  std::vector<StorageRequest> taken;
  size_t next = 0;
  Clock::time_point late_at;
  for (;;) {
    if (next == taken.size()) {
      if (writes(lane)) keep_pace();
      if (!take_waiting(lane, taken)) return;
      next = 0;
      late_at = Clock::now() + std::chrono::milliseconds(limits_.wait_ms_max);
    }
    size_t bytes = 0;
    std::vector<StorageRequest> batch = cut_batch(lane, taken, next, bytes);
    while (!batch.empty()) {
      if (!writes(lane) && !wait_for_room()) {
        refuse_taken(lane, batch, "the daemon is stopping");
        break;
      }
      const Clock::time_point began = Clock::now();
      if (began > late_at) {
        const auto late = std::ranges::stable_partition(batch, [](const StorageRequest& request) {
          return !std::holds_alternative<storage::ReadRecord>(request.op) &&
                 !std::holds_alternative<storage::ReadRecords>(request.op) &&
                 !std::holds_alternative<storage::MergeRecord>(request.op) &&
                 !std::holds_alternative<storage::MergeRecords>(request.op);
        });
        refuse_taken(lane, late, "it has waited too long");
        batch.erase(late.begin(), late.end());
        if (batch.empty()) break;
      }
      std::vector<StorageResult> results = execute(lane, batch);
      const auto took = std::chrono::duration_cast<std::chrono::microseconds>(Clock::now() - began);
      const size_t size = results.size();
      const auto sent_back = static_cast<size_t>(std::ranges::count_if(results, is_sent_back));
      {
        const std::lock_guard lock(lane.mutex);
        if (batch.empty()) lane.queued_bytes -= std::exchange(bytes, 0);
        lane.counters.queued -= size;
        lane.counters.requests += size - sent_back;
        lane.counters.batches += 1;
        lane.counters.has_failed = std::ranges::all_of(results, is_disk_failure);
        if (writes(lane)) write_batches_.add(static_cast<uint64_t>(took.count()), 1);
        lane.counters.largest_batch = std::max<uint64_t>(lane.counters.largest_batch, size);
      }
      complete(std::move(results));
    }
    if (bytes > 0) {  // the rest was refused
      const std::lock_guard lock(lane.mutex);
      lane.queued_bytes -= bytes;
    }
  }
}

bool StorageQueue::wait_for_room() {
  std::unique_lock lock(completed_mutex_);
  const auto has_room = [&] { return completed_bytes_ < limits_.completed_bytes_max; };
  taken_.wait(lock, [&] { return has_room() || nobody_takes_; });
  return has_room();
}

std::vector<StorageRequest> StorageQueue::cut_batch(const Lane& lane,
                                                    std::vector<StorageRequest>& taken,
                                                    size_t& next, size_t& bytes) const {
  const size_t requests_max =
      writes(lane) && sync_ ? limits_.synced_batch_requests_max : limits_.batch_requests_max;
  size_t end = next;
  bytes = 0;
  while (end < taken.size() && end - next < requests_max && bytes < limits_.batch_bytes_max) {
    bytes += bytes_of(taken[end++]);
  }
  const size_t begin = std::exchange(next, end);
  if (begin == 0 && end == taken.size()) {
    next = 0;
    return std::exchange(taken, {});
  }
  return {std::move_iterator(taken.begin() + static_cast<std::ptrdiff_t>(begin)),
          std::move_iterator(taken.begin() + static_cast<std::ptrdiff_t>(end))};
}

bool StorageQueue::take_waiting(Lane& lane, std::vector<StorageRequest>& taken) {
  taken.clear();
  std::unique_lock lock(lane.mutex);
  while (lane.waiting.empty()) {
    if (lane.stopping) return false;
    lane.idle = true;
    if (writes(lane) && next_sync_) {
      if (lane.changed.wait_until(lock, *next_sync_) == std::cv_status::timeout) {
        lane.idle = false;
        lock.unlock();
        sync_when_due();
        lock.lock();
      }
    } else {
      lane.changed.wait(lock);
    }
  }
  lane.idle = false;
  taken.swap(lane.waiting);
  return true;
}

std::vector<StorageResult> StorageQueue::execute(Lane& lane, std::vector<StorageRequest>& batch) {
  if (runs_one_by_one(lane)) {
    std::vector<StorageResult> result;
    result.push_back(executor_.execute_scan(batch.front()));
    batch.erase(batch.begin());
    return result;
  }
  if (!writes(lane)) {
    std::vector<StorageResult> results = executor_.execute_reads(batch);
    if (&lane == &this->lane(storage::Lane::kReads)) send_back_large(executor_, batch, results);
    return results;
  }
  if (const auto* purge = std::get_if<storage::PurgeRecords>(&batch.front().op))
    pace_.note_purge(purge->records, purge->is_overdue, Clock::now());
  std::vector<StorageResult> results = executor_.execute_writes(batch, sync_);
  if (!sync_) {
    if (!next_sync_)
      next_sync_ = Clock::now() + std::chrono::milliseconds(limits_.sync_interval_ms);
    sync_when_due();
  }
  return results;
}

void StorageQueue::keep_pace() {
  const std::chrono::microseconds pause = pace_.pause(executor_.records_written(), Clock::now());
  if (pause.count() == 0) return;
  paused_us_ += static_cast<uint64_t>(pause.count());
  std::this_thread::sleep_for(pause);
}

void StorageQueue::sync_when_due() {
  if (Clock::now() < *next_sync_) return;
  if (executor_.sync().ok()) {
    next_sync_.reset();
  } else {
    ++failed_syncs_;
    next_sync_ = Clock::now() + std::chrono::milliseconds(limits_.sync_interval_ms);
  }
}

void StorageQueue::complete(std::vector<StorageResult> results) {
  if (results.empty()) return;
  size_t bytes = 0;
  for (const StorageResult& result : results) bytes += bytes_of(result);
  bool was_empty = false;
  {
    const std::lock_guard lock(completed_mutex_);
    completed_bytes_ += bytes;
    was_empty = completed_.empty();
    if (was_empty) {
      completed_.swap(results);
    } else {
      std::ranges::move(results, std::back_inserter(completed_));
    }
  }
  if (was_empty) wake_();
}

void StorageQueue::refuse_taken(Lane& lane, std::span<const StorageRequest> requests,
                                const char* why) {
  {
    const std::lock_guard lock(lane.mutex);
    lane.counters.queued -= requests.size();
    lane.counters.refused += requests.size();
  }
  refuse(requests, why);
}

void StorageQueue::refuse(std::span<const StorageRequest> requests, const char* why) {
  std::vector<StorageResult> results;
  for (const StorageRequest& request : requests) {
    results.push_back({.tag = request.tag, .status = {StatusCode::kBusy, why}, .value = {}});
  }
  complete(std::move(results));
}

void StorageQueue::take_completed(std::vector<StorageResult>& results) {
  assert(results.empty());
  bool had_room = false;
  {
    const std::lock_guard lock(completed_mutex_);
    results.swap(completed_);
    had_room = std::exchange(completed_bytes_, 0) < limits_.completed_bytes_max;
  }
  if (!had_room) taken_.notify_all();
}

Status StorageQueue::stop() {
  if (std::exchange(stopped_, true)) return {};
  {
    const std::lock_guard lock(completed_mutex_);
    nobody_takes_ = true;
  }
  taken_.notify_all();
  for (Lane& lane : lanes_) {
    {
      const std::lock_guard lock(lane.mutex);
      lane.stopping = true;
    }
    lane.changed.notify_one();
  }
  for (Lane& lane : lanes_) lane.thread.join();
  return executor_.sync();
}

StorageQueue::Counters StorageQueue::counters() const {
  Counters counters;
  LaneCounters* const by_lane[] = {&counters.reads,       &counters.writes,     &counters.scans,
                                   &counters.large_reads, &counters.huge_reads, &counters.jobs,
                                   &counters.scripts};
  for (size_t i = 0; i < lanes_.size(); ++i) {
    const std::lock_guard lock(lanes_[i].mutex);
    *by_lane[i] = lanes_[i].counters;
    if (writes(lanes_[i])) counters.write_batches = write_batches_;
  }
  {
    const std::lock_guard lock(completed_mutex_);
    counters.completed_bytes = completed_bytes_;
  }
  counters.failed_syncs = failed_syncs_;
  counters.paused_us = paused_us_;
  counters.engine = executor_.figures();
  return counters;
}

}  // namespace torc::shell

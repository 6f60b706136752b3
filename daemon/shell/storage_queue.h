// StorageQueue: carries storage requests from the event loop to other threads and the results back:
// a lane each for three sizes of reads, scans, jobs and scripts, and one for writes. Each lane
// takes all that waits as one batch, so the longer a sync takes, the more writes share the next
// one; the lane of writes keeps their order, every request is answered exactly once, and requests
// and results are bounded in bytes: the lanes of reads and scans wait until their results are
// taken. What is answered with kBusy has not run; see also large_requests.h. submit, take_completed
// and stop are for the loop's thread (any one thread).
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <span>
#include <thread>
#include <vector>

#include "daemon/node/base/util/latency.h"
#include "daemon/shell/purge_pace.h"
#include "storage/executor/batch_executor.h"
#include "storage/requests/request.h"

namespace torc::shell {

struct StorageQueueLimits {
  // A batch ends with the request that reaches one of these.
  size_t batch_requests_max = 1024;
  // For synced writes instead. Else a write waits for dozens of syncs behind a full queue.
  size_t synced_batch_requests_max = 16'384;
  size_t batch_bytes_max = 16 << 20;
  // When a lane holds this much, further requests are answered with kBusy, except those for the
  // daemon's own state and usage, and those that give space back.
  size_t queue_requests_max = 1 << 20;
  size_t queue_bytes_max = 256 << 20;
  // When completed results of this size have not been taken, reads wait. One more batch of reads
  // can exceed this by BatchExecutor::kValueBytesMax.
  size_t completed_bytes_max = 16 << 20;
  // A lane takes all that waits at once. The reads and merges of records that it has not begun
  // after so long are answered with kBusy, so none runs after twice that: its request would have
  // timed out.
  int64_t wait_ms_max = 2000;
  // With interval durability: how long an answered write may stay unsynced.
  int64_t sync_interval_ms = 1000;
};

class StorageQueue {
 public:
  struct LaneCounters {
    uint64_t queued = 0;    // requests that wait or run now
    uint64_t requests = 0;  // ever finished
    uint64_t batches = 0;
    uint64_t largest_batch = 0;
    uint64_t refused = 0;     // kBusy
    bool has_failed = false;  // the disk took nothing of the last batch
  };
  struct Counters {
    LaneCounters reads;
    LaneCounters large_reads;
    LaneCounters huge_reads;
    LaneCounters jobs;
    LaneCounters scripts;
    LaneCounters scans;
    LaneCounters writes;
    uint64_t failed_syncs = 0;
    uint64_t paused_us = 0;         // by the lane of writes, for purges to keep up
    uint64_t completed_bytes = 0;   // of results that have not been taken
    node::Latency write_batches{};  // each with its sync, if it has one
    storage::EngineFigures engine{};
  };

  // Starts the threads. With `sync`, a write is answered when it is durable; without, when it is
  // written, and a sync follows every sync_interval_ms. `wake` is called, from a queue's thread or
  // from submit, when results wait that take_completed() has not been told of; once, however many
  // there are.
  StorageQueue(storage::BatchExecutor& executor, bool sync, std::function<void()> wake,
               StorageQueueLimits limits = {});
  ~StorageQueue();
  StorageQueue(const StorageQueue&) = delete;
  StorageQueue& operator=(const StorageQueue&) = delete;

  // REQUIRES: not stopped. The second form hands over many at once, in order, and leaves an empty
  // vector.
  void submit(storage::StorageRequest request);
  void submit(std::vector<storage::StorageRequest>& requests);

  // Runs the reads whose records are in memory, and takes them out of `requests`. Appends the
  // results.
  void run_cached(std::vector<storage::StorageRequest>& requests,
                  std::vector<storage::StorageResult>& results);

  // Moves the completed results into `results`, which must be empty.
  void take_completed(std::vector<storage::StorageResult>& results);

  // Runs all submitted requests, syncs, and joins the threads. The last results can be taken
  // afterwards; reads whose results do not fit are answered with kBusy. Ok when everything is
  // durable. Only the first call has an effect.
  Status stop();

  Counters counters() const;

 private:
  using Clock = std::chrono::steady_clock;

  struct Lane {
    mutable std::mutex mutex;
    std::condition_variable changed;
    std::vector<storage::StorageRequest> waiting;
    size_t queued_bytes = 0;  // of requests that wait or run
    bool idle = false;        // the thread sleeps; clear this before notifying it
    bool stopping = false;
    LaneCounters counters;
    std::thread thread;
  };

  void run(Lane& lane);
  // Waits for requests; false when there are none and never will be.
  bool take_waiting(Lane& lane, std::vector<storage::StorageRequest>& taken);
  // Runs requests from the front of `batch` and takes them out of it.
  std::vector<storage::StorageResult> execute(Lane& lane,
                                              std::vector<storage::StorageRequest>& batch);
  // False: there is none, and the queue is stopping.
  bool wait_for_room();
  // The next batch: requests from `next` on, which is moved past them.
  std::vector<storage::StorageRequest> cut_batch(const Lane& lane,
                                                 std::vector<storage::StorageRequest>& taken,
                                                 size_t& next, size_t& bytes) const;
  // REQUIRES: next_sync_ is set.
  void sync_when_due();
  void keep_pace();

  // Moves those of `requests` that belong to the lane into it.
  void enqueue(Lane& lane, std::span<storage::StorageRequest> requests);
  void complete(std::vector<storage::StorageResult> results);
  // Of requests that the lane has taken.
  void refuse_taken(Lane& lane, std::span<const storage::StorageRequest> requests, const char* why);
  void refuse(std::span<const storage::StorageRequest> requests, const char* why);

  storage::BatchExecutor& executor_;
  const bool sync_;
  const std::function<void()> wake_;
  const StorageQueueLimits limits_;
  Lane& lane(storage::Lane of) { return lanes_[static_cast<size_t>(of)]; }
  bool writes(const Lane& lane) const { return &lane == &lanes_[kWrites]; }
  bool runs_one_by_one(const Lane& lane) const {
    return &lane == &lanes_[std::to_underlying(storage::Lane::kScans)] ||
           &lane >= &lanes_[std::to_underlying(storage::Lane::kJobs)];
  }

  static constexpr auto kWrites = static_cast<size_t>(storage::Lane::kWrites);
  std::array<Lane, storage::kLanes> lanes_;  // by storage::Lane
  mutable std::mutex completed_mutex_;
  std::condition_variable taken_;
  std::vector<storage::StorageResult> completed_;
  size_t completed_bytes_ = 0;
  bool nobody_takes_ = false;  // stop() waits for the threads
  std::optional<Clock::time_point>
      next_sync_;  // of the writing thread; set while something is unsynced
  std::atomic<uint64_t> failed_syncs_ = 0;
  PurgePace pace_;  // of the writing thread
  std::atomic<uint64_t> paused_us_ = 0;
  node::Latency write_batches_;  // under the mutex of the lane of writes
  bool stopped_ = false;
};

}  // namespace torc::shell

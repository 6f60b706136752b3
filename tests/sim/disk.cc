#include "tests/sim/disk.h"

#include <algorithm>
#include <cassert>
#include <iterator>
#include <span>
#include <utility>

#include "storage/keys/key_codec.h"
#include "storage/records/record.pb.h"

namespace torc::sim {

void Disk::power_on() {
  assert(!executor_);
  executor_ = std::make_unique<storage::BatchExecutor>(*engine_);
}

void Disk::power_off() {
  if (!executor_) return;
  if (write_under_way_ && !config_.acknowledges_early) {
    if (random_.coin() && !config_.loses_last_batch) {
      while (!writing_.empty()) (void)executor_->execute_writes(writing_, true);
    } else {
      ++figures_.batches_lost;
    }
  }
  // Blocks of moving data are written without a sync, too.
  engine_->lose_unsynced();
  executor_.reset();
  ++life_;
  waiting_reads_.clear();
  waiting_writes_.clear();
  writing_.clear();
  write_under_way_ = false;
  reads_under_way_ = 0;
}

void Disk::replace() {
  assert(!executor_);
  engine_ = std::make_unique<CrashEngine>();
}

Disk::Copy Disk::copy() {
  Copy all;
  const Status read = engine_->scan({}, {}, [&all](std::string_view key, std::string_view value) {
    all.push_back({std::string(key), std::string(value)});
    return true;
  });
  assert(read.ok());
  (void)read;
  return all;
}

void Disk::restore(const Copy& copy) {
  replace();
  const Status written = engine_->write(copy, true);
  assert(written.ok());
  (void)written;
}

std::optional<std::string> Disk::read(const std::string& engine_key) {
  std::optional<std::string> stored = *engine_->get(engine_key);
  const auto key = storage::decode_data_key(engine_key);
  storage::FlushMarks flushes;
  (void)flushes.load(*engine_);
  if (key && stored &&
      (flushes.hides(engine_key, *stored) ||
       storage::is_swept(*stored, *storage::read_swept_mark(*engine_, key->partition)))) {
    stored.reset();
  }
  return stored;
}

void Disk::spoil(uint32_t partition, std::string_view key) {
  engine_->spoil(storage::data_key(partition, key));
}

void Disk::compact() {
  engine_->compact();
}

void Disk::submit(storage::StorageRequest request) {
  assert(executor_);
  if (auto* merge = std::get_if<storage::MergeRecord>(&request.op);
      merge != nullptr && config_.joins_all_writes && merge->origin == storage::Origin::kClient) {
    merge->origin = storage::Origin::kRepair;
  }
  if (auto* many = std::get_if<storage::MergeRecords>(&request.op);
      many != nullptr && config_.joins_all_writes) {
    for (storage::MergeRecord& merge : many->merges) {
      if (merge.origin == storage::Origin::kClient) merge.origin = storage::Origin::kRepair;
    }
  }
  if (const storage::Lane lane = storage::lane_of(request);
      lane == storage::Lane::kScans || lane >= storage::Lane::kJobs) {
    const Duration more = lane == storage::Lane::kScripts ? config_.script_time : Duration();
    queue_.after(latency(config_.read_min, config_.read_max) + more,
                 [this, life = life_, scan = std::move(request)] {
                   if (life != life_) return;
                   std::vector<storage::StorageResult> results;
                   results.push_back(executor_->execute_scan(scan));
                   sink_(std::move(results));
                 });
  } else if (storage::lane_of(request) != storage::Lane::kWrites) {
    waiting_reads_.push_back(std::move(request));
    begin_reads();
  } else {
    waiting_writes_.push_back(std::move(request));
    begin_writes();
  }
}

Duration Disk::latency(Duration low, Duration high) {
  Duration result = random_.between(low, high);
  if (random_.chance(config_.outliers)) result *= 20;
  return std::min(result * config_.slowdown, kLatencyMax);
}

void Disk::begin_reads() {
  if (waiting_reads_.empty() || reads_under_way_ == kReadLanes) return;
  ++reads_under_way_;
  queue_.after(latency(config_.read_min, config_.read_max),
               [this, life = life_, batch = std::exchange(waiting_reads_, {})]() mutable {
                 if (life != life_) return;
                 --reads_under_way_;
                 figures_.reads += batch.size();
                 std::vector<storage::StorageResult> results;
                 while (!batch.empty()) {
                   std::ranges::move(executor_->execute_reads(batch), std::back_inserter(results));
                 }
                 begin_reads();
                 sink_(std::move(results));
               });
}

void Disk::begin_writes() {
  if (waiting_writes_.empty() || write_under_way_) return;
  write_under_way_ = true;
  writing_ = std::exchange(waiting_writes_, {});
  ++figures_.batches;
  figures_.writes += writing_.size();
  const uint32_t slowdown = config_.sync_slowdown;
  queue_.after(latency(config_.sync_min * slowdown, config_.sync_max * slowdown),
               [this, life = life_] {
                 if (life == life_) finish_writes();
               });
}

void Disk::forget_versions() {
  pb::StoreSummary summary;
  summary.set_version_bound(1);
  const storage::Mutation forged{storage::summary_key(), summary.SerializeAsString()};
  [[maybe_unused]] const Status written = engine_->write(std::span(&forged, 1), true);
  assert(written.ok());
  executor_ = std::make_unique<storage::BatchExecutor>(*engine_);
}

void Disk::finish_writes() {
  if (config_.forgets_versions) forget_versions();
  const bool sync = !config_.acknowledges_early;
  std::vector<storage::StorageResult> results;
  std::erase_if(writing_, [&](const storage::StorageRequest& request) {
    if (!config_.fails_records || !std::holds_alternative<storage::MergeRecords>(request.op))
      return false;
    results.push_back({request.tag, {StatusCode::kIoError, "input/output error"}, {}});
    return true;
  });
  while (!writing_.empty()) {
    std::ranges::move(executor_->execute_writes(writing_, sync), std::back_inserter(results));
  }
  write_under_way_ = false;
  if (figures_.batches % kBatchesPerSweep == 0) sweep();
  if (!sync) {
    // The bug to be found: the answer is out, the sync comes some seconds later.
    queue_.after(random_.between(std::chrono::seconds(1), std::chrono::seconds(4)),
                 [this, life = life_] {
                   if (life == life_) assert(engine_->sync().ok());
                 });
  }
  begin_writes();
  sink_(std::move(results));
}

}  // namespace torc::sim

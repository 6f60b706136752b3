// Disk: one node's storage queue with virtual latency, over an engine that survives crashes. Writes
// run in order, in batches of all waiting requests, each with one sync; reads can overtake them. A
// power failure loses all unanswered requests; the running batch survives whole or not at all.
// Simulator only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/executor/batch_executor.h"
#include "storage/requests/request.h"
#include "tests/sim/crash_engine.h"
#include "tests/sim/event_queue.h"
#include "tests/sim/random.h"

namespace torc::sim {

struct DiskConfig {
  Duration read_min = std::chrono::microseconds(10);
  Duration read_max = std::chrono::microseconds(300);
  Duration script_time{};  // beside that of a read
  Duration sync_min = std::chrono::microseconds(100);
  Duration sync_max = std::chrono::microseconds(2000);
  uint32_t outliers = 10'000;     // in a million take twenty times as long
  uint32_t slowdown = 1;          // multiplies every latency
  uint32_t sync_slowdown = 1;     // and this that of writes, as when reads come from memory
  bool loses_last_batch = false;  // the one under way when the power fails; else half of them
  bool fails_records = false;     // each write of keys' records ends in an error
  // A planted bug: writes are answered before they are synced. Only to see that the checker sees
  // it.
  bool acknowledges_early = false;
  // Another: before each batch it is forgotten which versions are stored.
  bool forgets_versions = false;
  // Clients' writes read what they replace, like all others. That must not show anywhere.
  bool joins_all_writes = false;

  void recover() {
    slowdown = sync_slowdown = 1;
    loses_last_batch = false;
  }
};

struct DiskFigures {
  uint64_t batches = 0;
  uint64_t writes = 0;
  uint64_t reads = 0;
  uint64_t batches_lost = 0;
};

class Disk {
 public:
  // Receives the results of one batch, in order.
  using Sink = std::function<void(std::vector<storage::StorageResult>)>;

  Disk(EventQueue& queue, Random random, DiskConfig config, Sink sink)
      : config_(config), queue_(queue), random_(random), sink_(std::move(sink)) {}

  void power_on();
  void power_off();
  // An empty disk in its place. REQUIRES: the power is off.
  void replace();
  // All that it holds, and a disk that holds that and nothing else.
  using Copy = std::vector<storage::Mutation>;
  Copy copy();
  // REQUIRES: the power is off.
  void restore(const Copy& copy);
  // REQUIRES: the power is on.
  void submit(storage::StorageRequest request);

  // What the engine holds now, unless it is purged; nullopt: nothing.
  std::optional<std::string> read(const std::string& engine_key);
  // As a cache would have it; empty: nothing.
  std::string peek(const std::string& engine_key) {
    return engine_->get(engine_key).value_or(std::nullopt).value_or("");
  }
  // The record of this key of a client cannot be read any more, until the disk is replaced.
  void spoil(uint32_t partition, std::string_view key);
  // The store finds that by itself.
  void compact();
  // A compaction drops what is purged, and sheds expired values. Some writes are followed by one.
  void sweep() { engine_->sweep(); }

  uint32_t format() { return engine_->format(); }

  DiskConfig& config() { return config_; }
  const DiskFigures& figures() const { return figures_; }

 private:
  static constexpr uint32_t kReadLanes = 2;
  static constexpr uint64_t kBatchesPerSweep = 16;
  static constexpr Duration kLatencyMax = std::chrono::seconds(5);  // of the slowest disk
  using Batch = std::vector<storage::StorageRequest>;

  Duration latency(Duration low, Duration high);
  void begin_reads();
  void begin_writes();
  void finish_writes();
  void forget_versions();

  DiskConfig config_;
  EventQueue& queue_;
  Random random_;
  Sink sink_;
  DiskFigures figures_;
  std::unique_ptr<CrashEngine> engine_ = std::make_unique<CrashEngine>();
  std::unique_ptr<storage::BatchExecutor> executor_;  // null while the power is off
  uint64_t life_ = 0;
  Batch waiting_reads_;
  Batch waiting_writes_;
  Batch writing_;
  bool write_under_way_ = false;
  uint32_t reads_under_way_ = 0;
};

}  // namespace torc::sim

// GatedEngine: a storage engine in memory that a test can hold up. For the tests of the queue.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>

#include "storage/engine/memory_engine.h"

namespace torc::shell {

class Gate {
 public:
  void shut() {
    const std::lock_guard lock(mutex_);
    open_ = false;
  }
  void wait_until_somebody_is_stuck() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return stuck_ > 0; });
  }
  void open() {
    const std::lock_guard lock(mutex_);
    open_ = true;
    changed_.notify_all();
  }
  void pass() {
    std::unique_lock lock(mutex_);
    ++stuck_;
    changed_.notify_all();
    changed_.wait(lock, [&] { return open_; });
    --stuck_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool open_ = true;
  int stuck_ = 0;
};

// A disk that stands still while its gate is shut; scans have one of their own.
class GatedEngine : public storage::MemoryEngine {
 public:
  Status write(std::span<const storage::Mutation> mutations, bool sync) override {
    gate.pass();
    if (is_full) return {StatusCode::kDiskFull, "no space"};
    return MemoryEngine::write(mutations, sync);
  }
  std::vector<Result<std::optional<std::string>>> multi_get(
      std::span<const std::string> keys) override {
    gate.pass();
    return MemoryEngine::multi_get(keys);
  }
  using MemoryEngine::scan;
  Status scan(std::string_view begin, std::string_view end, const Visitor& visit,
              const storage::Snapshot* at) override {
    scan_gate.pass();
    return MemoryEngine::scan(begin, end, visit, at);
  }
  Status sync() override {
    if (failing_syncs-- > 0) return {StatusCode::kIoError, "sync failed"};
    return MemoryEngine::sync();
  }

  Gate gate;
  Gate scan_gate;
  std::atomic<int> failing_syncs = 0;
  std::atomic<bool> is_full = false;
};

}  // namespace torc::shell

// SharedSlowLog: one resp::SlowLog of a daemon. A command that is not added takes no lock. For any
// thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <vector>

#include "daemon/resp/slow_log.h"

namespace torc::shell {

class SharedSlowLog final : public resp::SlowLog {
 public:
  explicit SharedSlowLog(const resp::SlowLogSettings& settings)
      : threshold_(settings.threshold), max_len_(settings.max_len) {}

  uint64_t now_us() const override;
  resp::SlowLogSettings settings() const override { return {threshold_, max_len_}; }
  void configure(const resp::SlowLogSettings& settings) override;
  void add(resp::SlowCommand command) override;
  std::vector<resp::SlowCommand> newest(size_t count) const override;
  size_t size() const override;
  void clear() override;

  // Returns at most so many entries, the one with the largest amount first.
  std::vector<resp::SlowCommand> largest(size_t count) const;

 private:
  std::atomic<int64_t> threshold_;
  std::atomic<uint32_t> max_len_;
  mutable std::mutex mutex_;                // of what follows
  std::deque<resp::SlowCommand> commands_;  // the newest first
  uint64_t next_id_ = 0;
};

}  // namespace torc::shell

// SlowLog: the commands that have taken longest at this daemon, for SLOWLOG; two more have the
// largest requests and replies, for COMMANDLOG. All sessions share them, from any thread. The shell
// implements it, since that takes clocks and a lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace torc::resp {

// The names, units and defaults are those of Redis.
struct SlowLogSettings {
  static constexpr uint32_t kLengthLimit = 10'000;  // an entry has up to 6 KB

  int64_t threshold = 10'000;  // microseconds or bytes; 0: all commands; negative: none
  uint32_t max_len = 128;
};
constexpr SlowLogSettings kLargeLogSettings = {.threshold = 1 << 20};

// Where the time of a slow command has gone. The three parts add up to its duration.
struct SlowTimes {
  uint64_t key_us = 0;      // It has waited for other commands on one of its keys.
  uint64_t daemons_us = 0;  // It has waited for daemons and disks.
  uint64_t running_us = 0;
};

struct SlowCommand {
  uint64_t id = 0;
  int64_t unix_seconds = 0;
  uint64_t amount = 0;  // microseconds or bytes
  std::vector<std::string> words{};
  std::string remote{};
  std::string client_name{};
  SlowTimes times{};
};

class SlowLog {
 public:
  virtual ~SlowLog() = default;

  // Of a steady clock.
  virtual uint64_t now_us() const = 0;
  virtual SlowLogSettings settings() const = 0;
  virtual void configure(const SlowLogSettings& settings) = 0;
  // Gives it its id and time, and drops the oldest beyond max_len.
  virtual void add(SlowCommand command) = 0;
  // At most so many, the newest first.
  virtual std::vector<SlowCommand> newest(size_t count) const = 0;
  virtual size_t size() const = 0;
  virtual void clear() = 0;
};

// Each may be null. Without the first, no command is timed or logged.
struct CommandLogs {
  SlowLog* slow = nullptr;
  SlowLog* large_requests = nullptr;
  SlowLog* large_replies = nullptr;
};

}  // namespace torc::resp

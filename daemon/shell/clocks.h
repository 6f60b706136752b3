// The clocks of this machine, as the Node is told them.
#pragma once

#include <chrono>
#include <ctime>
#include <optional>

#include "membership/instant.h"

namespace torc::shell {

// Goes on while the machine is suspended, unlike libuv's clock: keys expire by it.
inline Instant monotonic_now() {
  timespec at{};
  clock_gettime(CLOCK_BOOTTIME, &at);
  return Instant(std::chrono::seconds(at.tv_sec) + std::chrono::microseconds(at.tv_nsec / 1000));
}

// That this thread has run; a pause of the machine does not count.
inline uint64_t thread_time_ns() {
  timespec at{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &at);
  return static_cast<uint64_t>(at.tv_sec) * 1'000'000'000 + static_cast<uint64_t>(at.tv_nsec);
}

inline Now read_clocks() {
  const auto wall = std::chrono::system_clock::now().time_since_epoch();
  return {monotonic_now(), std::chrono::duration_cast<std::chrono::milliseconds>(wall).count()};
}

// The time of one turn of a loop. It stays the same, unless the turn has become long: the process
// may have been stopped in the middle of it, and read new commands since.
class TurnClock {
 public:
  static constexpr Duration kAgeMax = std::chrono::milliseconds(50);

  const Now& now() {
    if (!now_ || monotonic_now() - now_->at > kAgeMax) now_ = read_clocks();
    return *now_;
  }
  void end_turn() { now_.reset(); }

 private:
  std::optional<Now> now_;
};

}  // namespace torc::shell

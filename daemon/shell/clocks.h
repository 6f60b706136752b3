// The clocks of this machine, as the Node is told them.
#pragma once

#include <chrono>
#include <ctime>

#include "membership/instant.h"

namespace torc::shell {

// Goes on while the machine is suspended, unlike libuv's clock: keys expire by it.
inline Instant monotonic_now() {
  timespec at{};
  clock_gettime(CLOCK_BOOTTIME, &at);
  return Instant(std::chrono::seconds(at.tv_sec) + std::chrono::microseconds(at.tv_nsec / 1000));
}

inline Now read_clocks() {
  const auto wall = std::chrono::system_clock::now().time_since_epoch();
  return {monotonic_now(), std::chrono::duration_cast<std::chrono::milliseconds>(wall).count()};
}

}  // namespace torc::shell

// TokenBucket: holds a flow of bytes to a rate. What is taken may exceed what is there, and the
// debt is waited for, so blocks of any size pass. Pure; one per flow.
#pragma once

#include <algorithm>
#include <cstdint>

#include "membership/instant.h"

namespace torc::node {

class TokenBucket {
 public:
  // What may pass at once after a pause, in time at the present rate.
  static constexpr Duration kBurst = std::chrono::milliseconds(100);

  // REQUIRES: rate > 0, in bytes per second. A new rate holds for what is taken from now on.
  void take(uint64_t bytes, uint64_t rate, Instant now) {
    const auto cost = Duration(
        static_cast<int64_t>(static_cast<double>(bytes) * 1e6 / static_cast<double>(rate)));
    free_at_ = std::max(free_at_, now - kBurst) + cost;
  }
  // When the next bytes may pass; in the past when they may at once.
  Instant free_at() const { return free_at_; }

 private:
  Instant free_at_{};
};

}  // namespace torc::node

// WallJumps: counts the jumps of this daemon's wall clock. Gossip carries the count, since two
// equal samples of a clock do not show that it has been elsewhere in between.
#pragma once

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <optional>

#include "membership/instant.h"

namespace torc::node {

class WallJumps {
 public:
  // As ClockWatch::kLeadMsMax. A clock that keeps making smaller steps is still roughly right, and
  // must be able to confirm a large correction.
  static constexpr int64_t kJumpMs = 10'000;
  // After so many jumps, each within kRest of the last, more may go unseen between two looks. The
  // count is then kFlapping until the clock has not jumped for kRest.
  static constexpr uint64_t kFlappingFrom = 3;
  static constexpr Duration kRest = std::chrono::seconds(5);
  static constexpr uint32_t kFlapping = 127;  // the most that takes one byte on the wire

  // Whether a clock has not jumped between two counts.
  static bool is_steady(uint32_t before, uint32_t after) {
    return before == after && after != kFlapping;
  }

  // As often as possible. `wall_ms` is the wall clock at the monotonic instant `at`.
  void look(Instant at, int64_t wall_ms) {
    const int64_t ahead_ms = wall_ms - at.time_since_epoch() / std::chrono::milliseconds(1);
    if (ahead_ms_ && std::abs(ahead_ms - *ahead_ms_) > kJumpMs) {
      count_ = (count_ + 1) % kFlapping;
      in_a_row_ = at < rested_at_ ? in_a_row_ + 1 : 1;
      rested_at_ = at + kRest;
    }
    ahead_ms_ = ahead_ms;
  }
  // 0 to kFlapping; wraps around.
  uint32_t count(Instant at) const {
    return in_a_row_ >= kFlappingFrom && at < rested_at_ ? kFlapping : count_;
  }

 private:
  std::optional<int64_t> ahead_ms_;  // of the monotonic clock, at the last look
  uint32_t count_ = 0;
  uint64_t in_a_row_ = 0;
  Instant rested_at_{};
};

}  // namespace torc::node

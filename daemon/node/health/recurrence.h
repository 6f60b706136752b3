// Recurrence: whether something keeps happening, for an alarm about trouble that comes and goes. A
// series ends with a gap that is long enough. A plain value.
#pragma once

#include <algorithm>
#include <cstdint>

#include "membership/instant.h"

namespace torc::node {

// `kTimes` in a series make it recur; `kGapSeconds` without one end the series.
template <uint32_t kTimes, int kGapSeconds>
class Recurrence {
 public:
  void note(Instant now) {
    times_ = now < ends_at_ ? std::min(times_ + 1, kTimes) : 1;
    prolong(now);
  }
  // What was noted last still goes on: the gap begins no earlier than now.
  void prolong(Instant now) { ends_at_ = now + std::chrono::seconds(kGapSeconds); }
  bool recurs(Instant now) const { return times_ == kTimes && now < ends_at_; }

 private:
  uint32_t times_ = 0;
  Instant ends_at_{};
};

}  // namespace torc::node

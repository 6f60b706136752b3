// Load: how many partitions a member owns or leads, measured against its share and its limits. The
// penalty is convex, and grows steeply near a limit, so that a search which lowers the sum of all
// penalties attends to the members that are furthest out. Plain data; used by `grouped`.
#pragma once

#include <algorithm>
#include <cstdint>

#include "placement/reassignment.h"
#include "placement/share.h"

namespace torc::placement {

class Load {
 public:
  // The penalty of a load that is halfway from its share to a limit.
  static constexpr int64_t kHalfwayPenalty = int64_t{128} * 128;

  // REQUIRES: the share lies within the limits.
  Load(const Share& share, const Limits& limits)
      : limits_(limits),
        target_(static_cast<int64_t>(share.numerator * kUnit / share.denominator)),
        scale_above_(kUnit * kScaleOne / (limits.most * kUnit + kUnit / 2 - target_)),
        scale_below_(kUnit * kScaleOne / (target_ + kUnit / 2 - limits.least * kUnit)) {
    add(0);
  }

  int32_t count() const { return count_; }
  bool is_within_limits() const {
    return int64_t{limits_.least} <= count_ && count_ <= int64_t{limits_.most};
  }
  int64_t penalty() const { return penalty_; }
  // By how much the penalty would fall if the count changed.
  int64_t gain(int32_t change) const { return penalty_ - penalty_at(count_ + change); }

  void add(int32_t change) {
    count_ += change;
    penalty_ = penalty_at(count_);
  }

 private:
  static constexpr int64_t kUnit = 256;          // of the fixed-point numbers
  static constexpr int64_t kScaleOne = 1 << 24;  // of the reciprocals
  static constexpr int64_t kNearLimit = kUnit * 7 / 10;
  static constexpr int64_t kSteepness = 16;

  int64_t penalty_at(int32_t count) const {
    const int64_t excess = count * kUnit - target_;
    // The distance from the share is 1 just beyond either limit.
    const int64_t distance = excess * (excess > 0 ? scale_above_ : -scale_below_) / kScaleOne;
    const int64_t near_limit = std::max<int64_t>(0, distance - kNearLimit);
    return distance * distance + kSteepness * near_limit * near_limit;
  }

  Limits limits_;
  int64_t target_;
  // Reciprocals of the room up to each limit, which keep a division out of the search.
  int64_t scale_above_;
  int64_t scale_below_;
  int32_t count_ = 0;
  int64_t penalty_ = 0;
};

}  // namespace torc::placement

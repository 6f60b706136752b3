// TimeState: what this daemon knows of the cluster's time. Written by the parts in time/; all other
// parts get it as const.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "daemon/node/base/interface/env.h"

namespace torc::node {

// Healthy clocks differ by less than this.
constexpr int64_t kClocksAgreeMs = 1000;
// A clock that is further from the cluster's time is wrong, and no lifetime begins while the time
// is known less exactly.
constexpr int64_t kClockErrorMsMax = 10'000;

// The two times between which another one lies, both included.
struct TimeInterval {
  int64_t earliest_ms = 0;
  int64_t latest_ms = 0;

  int64_t width_ms() const { return latest_ms - earliest_ms; }
  int64_t closest_to(int64_t ms) const { return std::clamp(ms, earliest_ms, latest_ms); }
  // The part of `other` that lies in this interval; without one, the end that is closer to it.
  TimeInterval clamp(const TimeInterval& other) const {
    return {closest_to(other.earliest_ms), closest_to(other.latest_ms)};
  }
  bool operator==(const TimeInterval&) const = default;
};

// A floor of the expiry clock, which goes on from when it was seen (expiry_clock.h).
struct RunningFloor {
  static constexpr int64_t kSlowDown = 8;  // it loses one second in so many

  uint64_t ms = 0;         // since the Unix epoch; 0: there is none
  int64_t seen_at_ms = 0;  // monotonic

  uint64_t at(int64_t monotonic_ms) const {
    const int64_t passed_ms = monotonic_ms - seen_at_ms;
    return ms == 0 ? 0 : ms + static_cast<uint64_t>(passed_ms * (kSlowDown - 1) / kSlowDown);
  }
  void raise(uint64_t floor, int64_t monotonic_ms) {
    if (floor > at(monotonic_ms)) *this = {floor, monotonic_ms};
  }
};

class TimeState {
 public:
  explicit TimeState(const Now& now) : now_(now) {}

  // ---- Set by IntervalClock

  // How far the cluster's time is ahead of the monotonic clock; nullopt while it is unknown.
  std::optional<TimeInterval> cluster_ahead{};
  // It has been unknown for a moment only, so requests do well to wait for it.
  bool is_searching = true;
  // It has been unknown for so long that requests do not.
  bool has_no_time = false;
  // How far this daemon's wall clock is ahead of it, while that is too far and a majority says so.
  std::optional<int64_t> clock_lead_ms{};

  // ---- Set by ExpiryClock

  uint64_t floor_ms = 0;  // durable
  // The floor that decides keys, while it is ahead of the time.
  RunningFloor majority_floor{};
  // This daemon's floor is far ahead of both.
  bool is_time_ahead = false;

  // The cluster's time in ms since the Unix epoch, whatever this daemon's clock says.
  std::optional<TimeInterval> interval() const;
  // What the cluster's time has certainly reached.
  std::optional<int64_t> cluster_ms() const;
  // The wall clock, corrected as far as the interval requires.
  int64_t best_time_ms() const;
  // Whether the time is known exactly enough for a lifetime to begin.
  bool is_sure() const { return cluster_ahead && cluster_ahead->width_ms() <= kClockErrorMsMax; }
  // The clocks that are heard differ too much. No write waits for that to end.
  bool refuses_lifetimes() const { return cluster_ahead && !is_sure(); }
  // How far the time by which keys expire is ahead of the cluster's, after a majority of the clocks
  // was ahead; 0 unless it is some seconds.
  int64_t expiry_lead_ms() const;

 private:
  const Now& now_;
};

}  // namespace torc::node

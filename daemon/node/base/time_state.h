// TimeState: what this daemon knows of the cluster's time. Written by the parts in time/; all other
// parts get it as const.
#pragma once

#include <cstdint>
#include <optional>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/env.h"
#include "daemon/node/base/wall_jumps.h"

namespace torc::node {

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
  TimeState(const Now& now, const ClusterState& cluster) : now_(now), cluster_(cluster) {}

  // How far this daemon's wall clock is ahead of its peers', while it is too far. Set by
  // ClockWatch.
  std::optional<int64_t> clock_lead_ms{};
  // The cluster's time, by how much it is ahead of this daemon's monotonic clock; nullopt while it
  // is unknown. Set by ClockWatch.
  std::optional<int64_t> cluster_ahead_ms{};
  // Whether that is more than a guess. Set by ClockWatch.
  bool is_time_sure = false;
  // It is a guess from the clocks of a minority of the members. Set by ClockWatch.
  bool is_time_weak = false;
  // It is a guess, and the median may turn out to be later by more than ClockWatch::kLeadMsMax.
  // Set by ClockWatch.
  bool is_guess_low = false;
  // It is a guess, and may turn out to be behind by so much. Lifetimes of atomic keys are as much
  // longer: a lock may end late, but not early. Set by ClockWatch.
  int64_t guess_margin_ms = 0;
  // So much of it has passed in sleeps since other members last told the same. Set by ClockWatch.
  int64_t unconfirmed_ms = 0;
  WallJumps wall_jumps{};  // Node lets it look before each input
  // For ClockWatch::kSilenceMax it has heard too few clocks to end keys. Set by ClockWatch.
  bool has_no_time = false;
  // Stalls have caused that, and the last one is less than kSilenceMax ago. Set by ClockWatch.
  bool is_stalling = false;
  // Its floor is over kLoneMs ahead of the time and of most floors, or its time is far ahead of
  // another member's. Set by ExpiryClock.
  bool is_time_ahead = false;
  // How far the cluster's time had got, at least, ahead of the monotonic clock. Set by ClockWatch.
  std::optional<int64_t> reached_ahead_ms{};
  // This daemon's floor, and the highest that a majority of the members is known to have. Set by
  // ExpiryClock.
  RunningFloor own_floor{};
  RunningFloor majority_floor{};

  // For the alarm, readiness and the other members. Requests go by `has_no_time`.
  bool reports_no_time() const { return has_no_time || is_stalling; }
  // No lifetime begins until an operator acts, so no request waits for that. A weak guess ends no
  // key, and may soon be replaced.
  bool refuses_lifetimes() const { return is_guess_low && !is_time_weak; }
  // The cluster's time in ms since the Unix epoch, whatever this daemon's clock says; nullopt until
  // enough clocks are known.
  std::optional<int64_t> cluster_ms() const;
  // How far the time by which keys expire is ahead of that, after a majority of the clocks was
  // ahead; 0 unless it is some seconds.
  int64_t expiry_lead_ms() const;
  // The cluster's time, or the wall clock until that is more than a weak guess.
  int64_t best_time_ms() const {
    return is_time_weak ? now_.wall_ms : cluster_ms().value_or(now_.wall_ms);
  }

 private:
  const Now& now_;
  const ClusterState& cluster_;
};

}  // namespace torc::node

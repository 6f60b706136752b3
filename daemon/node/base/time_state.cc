#include "daemon/node/base/time_state.h"

#include <algorithm>

namespace torc::node {

std::optional<int64_t> TimeState::cluster_ms() const {
  if (!cluster_ahead_ms) return std::nullopt;
  return ms_of(now_.at) + *cluster_ahead_ms;
}

int64_t TimeState::expiry_lead_ms() const {
  // A guess can go on from a time that was stored 10 s before the floor
  // (ClockWatch::kKeepInterval).
  const int64_t usual_ms_max = is_time_sure ? 2000 : 12'000;
  int64_t now_ms = best_time_ms();
  if (!cluster_ahead_ms || is_time_weak) {
    if (!reached_ahead_ms) return 0;
    now_ms = std::max(now_ms, ms_of(now_.at) + *reached_ahead_ms);  // its clock may be behind
  }
  const bool is_alone = cluster_.view->has_one_member();
  const RunningFloor& floor = is_alone ? own_floor : majority_floor;
  const int64_t lead_ms = static_cast<int64_t>(floor.at(ms_of(now_.at))) - now_ms;
  return lead_ms > usual_ms_max ? lead_ms : 0;
}

}  // namespace torc::node

#include "daemon/node/base/state/time_state.h"

namespace torc::node {

std::optional<TimeInterval> TimeState::interval() const {
  if (!cluster_ahead) return std::nullopt;
  const int64_t monotonic_ms = ms_of(now_.at);
  return TimeInterval{monotonic_ms + cluster_ahead->earliest_ms,
                      monotonic_ms + cluster_ahead->latest_ms};
}

std::optional<int64_t> TimeState::cluster_ms() const {
  return interval().transform([](const TimeInterval& time) { return time.earliest_ms; });
}

int64_t TimeState::best_time_ms() const {
  const std::optional<TimeInterval> time = interval();
  return time ? time->closest_to(now_.wall_ms) : now_.wall_ms;
}

int64_t TimeState::expiry_lead_ms() const {
  if (majority_floor.ms == 0) return 0;
  const int64_t lead_ms = static_cast<int64_t>(majority_floor.at(ms_of(now_.at))) - best_time_ms();
  return lead_ms > 2 * kClocksAgreeMs ? lead_ms : 0;
}

}  // namespace torc::node

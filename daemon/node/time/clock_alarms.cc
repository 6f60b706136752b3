#include "daemon/node/time/clock_alarms.h"

#include <cstdlib>
#include <ranges>

namespace torc::node {

void ClockAlarms::on_absurd_clock(NodeId from) {
  // A daemon that waits to join knows no members yet.
  if (cluster_.view && cluster_.named_in_topology(from) == nullptr) return;
  absurd_.insert_or_assign(cluster_.view ? cluster_.name_of(from) : "the cluster", runtime_.now.at);
  judge_absurd_clocks();
}

void ClockAlarms::on_deadline(uint64_t /*cookie*/) {
  start();
  judge_own_clock();
  judge_time();
  judge_absurd_clocks();
}

void ClockAlarms::judge_own_clock() {
  const int64_t ahead_ms = runtime_.metrics.clock_ahead_ms;
  runtime_.conditions.set(Symptom::kClockOff,
                          !time_.clock_lead_ms && std::abs(ahead_ms) > kClockErrorMsMax,
                          {.detail = ahead_ms < 0 ? "behind" : "ahead of"});
}

void ClockAlarms::judge_time() {
  constexpr int64_t kMinuteMs = 60'000;
  runtime_.conditions.set(Symptom::kClocksDiffer, time_.refuses_lifetimes());
  const std::optional<TimeInterval> time = time_.interval();
  const int64_t lead_ms =
      time && time_.floor_ms != 0 ? static_cast<int64_t>(time_.floor_ms) - time->latest_ms : 0;
  runtime_.conditions.set(
      Symptom::kFloorAhead, lead_ms > kMinuteMs,
      {.detail = std::to_string(lead_ms / kMinuteMs + 1),
       .advice =
           "if `timedatectl` shows right clocks, wait: the lead shrinks by one second in eight"});
}

void ClockAlarms::judge_absurd_clocks() {
  std::erase_if(absurd_,
                [this](const auto& seen) { return runtime_.now.at - seen.second > kAbsurdFor; });
  const auto names = std::views::keys(absurd_);
  runtime_.conditions.set_names(Symptom::kClockAbsurd, {names.begin(), names.end()});
}

}  // namespace torc::node

#include "daemon/node/time/clock_alarms.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace torc::node {

void ClockAlarms::on_absurd_clock(NodeId from) {
  // A daemon that waits to join knows no members yet.
  if (cluster_.view && cluster_.named_in_topology(from) == nullptr) return;
  std::string text = "the clock of " + (cluster_.view ? cluster_.name_of(from) : "the cluster") +
                     " is more than a century ahead: its messages are ignored";
  runtime_.alarm(text);
  absurd_.insert_or_assign(std::move(text), runtime_.now.at);
}

void ClockAlarms::on_deadline(uint64_t /*cookie*/) {
  start();
  runtime_.restate(own_clock_alarm_, own_clock_text());
  runtime_.restate(time_alarm_, time_text());
  runtime_.restate(lead_alarm_, lead_text());
  std::erase_if(absurd_, [this](const auto& seen) {
    if (runtime_.now.at - seen.second <= kAbsurdFor) return false;
    runtime_.withdraw(seen.first);
    return true;
  });
}

std::string ClockAlarms::own_clock_text() const {
  if (time_.clock_lead_ms) {
    return "this daemon's clock runs more than 10 s ahead of its peers': it coordinates no plain "
           "writes until it is right again";
  }
  const int64_t ahead_ms = runtime_.metrics.clock_ahead_ms;
  if (std::abs(ahead_ms) <= kClockErrorMsMax) return {};
  return std::string("this daemon's clock is more than 10 s ") +
         (ahead_ms < 0 ? "behind the cluster's time" : "ahead of the cluster's time") +
         ": that alone stops no request, but the cluster bears one wrong clock less";
}

std::string ClockAlarms::time_text() const {
  if (time_.refuses_lifetimes()) return kClocksDifferWords;
  return time_.reports_no_time() ? kNoClocksWords : "";
}

std::string ClockAlarms::lead_text() const {
  constexpr int64_t kMinuteMs = 60'000;
  const std::optional<TimeInterval> time = time_.interval();
  if (!time || time_.floor_ms == 0) return {};
  const int64_t lead_ms = static_cast<int64_t>(time_.floor_ms) - time->latest_ms;
  if (lead_ms <= kMinuteMs) return {};
  return "the cluster's time was ahead, or most clocks are behind now: keys that expire at a given "
         "time end up to " +
         std::to_string(lead_ms / kMinuteMs + 1) + " min early";
}

}  // namespace torc::node

// TrafficHistory: what this daemon's clients did in the last quarter of an hour, in steps of some
// seconds, for the live page. Used by StatusBoard, under its lock.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "daemon/node/base/util/latency.h"
#include "daemon/resp/command_counts.h"

namespace torc::shell {

// Counters since the daemon's start.
struct Traffic {
  uint64_t reads = 0;
  uint64_t writes = 0;
  resp::ErrorCounts errors{};  // replies, to any command
  node::Latency read_latency{};
  node::Latency write_latency{};
};

class TrafficHistory {
 public:
  using Time = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::seconds kStep{5};
  static constexpr size_t kStepsMax = 180;

  // To be called several times in each step. Steps without a call are empty: the daemon has
  // stalled.
  void add(Time now, const Traffic& traffic);
  // {"step_s", "steps": [{"reads_per_s", ..., "read_p50_ms", ...}, ...], "now", "errors",
  // "errors_by_word"}. The oldest step is first; a duration is null where none was measured. "now"
  // is like the last step, but one with at most one request is averaged with such steps before it,
  // for up to a minute. The last two count the errors of all steps.
  std::string to_json() const;

 private:
  struct Step {
    double seconds;
    Traffic traffic;  // of this step alone
  };

  // Ends the present step with `latest_`.
  void end_step(Time at);

  std::deque<Step> steps_;
  Traffic last_;  // when the present step began
  Traffic latest_;
  Time began_{};
  Time due_{};  // its end; these are kStep apart, however late the calls are
};

}  // namespace torc::shell

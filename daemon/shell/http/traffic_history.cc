#include "daemon/shell/http/traffic_history.h"

#include <array>
#include <cmath>
#include <nlohmann/json.hpp>
#include <ranges>

namespace torc::shell {
namespace {

using nlohmann::ordered_json;

// In a step. Any more have a rate of their own, which idle steps before them would only lower.
constexpr uint64_t kQuietRequestsMax = 1;
constexpr auto kQuietStepsMax = std::chrono::minutes(1) / TrafficHistory::kStep;

struct TrafficKind {
  const char* name;
  uint64_t Traffic::* count;
  node::Latency Traffic::* latency;
};
constexpr std::array kTrafficKinds = {
    TrafficKind{"read", &Traffic::reads, &Traffic::read_latency},
    TrafficKind{"write", &Traffic::writes, &Traffic::write_latency}};

// With two decimals, which show one request in a minute.
double rate_of(uint64_t count, double seconds) {
  return count == 0 ? 0 : std::round(100 * static_cast<double>(count) / seconds) / 100;
}

void add_figures(ordered_json& json, const std::string& kind, uint64_t count,
                 const node::Latency& latency, double seconds) {
  const auto ms = [&](double share) {
    return latency.count() == 0
               ? ordered_json()
               : ordered_json(static_cast<double>(latency.quantile_us(share)) / 1000);
  };
  json[kind + "s_per_s"] = rate_of(count, seconds);
  json[kind + "_p50_ms"] = ms(0.5);
  json[kind + "_p99_ms"] = ms(0.99);
}

resp::ErrorCounts errors_since(resp::ErrorCounts now, const resp::ErrorCounts& earlier) {
  for (const auto& [word, count] : earlier) now[word] -= count;
  std::erase_if(now, [](const auto& entry) { return entry.second == 0; });
  return now;
}

}  // namespace

void TrafficHistory::add(Time now, const Traffic& traffic) {
  if (began_ == Time{}) {
    began_ = now;
    due_ = now + kStep;
  }
  while (now >= due_ + kStep) end_step(due_);
  latest_ = traffic;
  if (now >= due_) end_step(now);
}

void TrafficHistory::end_step(Time at) {
  steps_.push_back({std::chrono::duration<double>(at - began_).count(),
                    {.reads = latest_.reads - last_.reads,
                     .writes = latest_.writes - last_.writes,
                     .errors = errors_since(latest_.errors, last_.errors),
                     .read_latency = latest_.read_latency.since(last_.read_latency),
                     .write_latency = latest_.write_latency.since(last_.write_latency)}});
  if (steps_.size() > kStepsMax) steps_.pop_front();
  began_ = at;
  due_ += kStep;
  last_ = latest_;
}

std::string TrafficHistory::to_json() const {
  ordered_json steps = ordered_json::array();
  uint64_t errors = 0;
  resp::ErrorCounts errors_by_word;
  for (const auto& [seconds, traffic] : steps_) {
    uint64_t step_errors = 0;
    for (const auto& [word, count] : traffic.errors) {
      step_errors += count;
      errors_by_word[word] += count;
    }
    ordered_json step = {{"errors_per_s", rate_of(step_errors, seconds)}};
    for (const TrafficKind& kind : kTrafficKinds)
      add_figures(step, kind.name, traffic.*kind.count, traffic.*kind.latency, seconds);
    steps.push_back(std::move(step));
    errors += step_errors;
  }
  ordered_json now = ordered_json::object();
  for (const TrafficKind& kind : kTrafficKinds) {
    uint64_t count = 0;
    node::Latency latency;
    double seconds = 0;
    for (const Step& step : steps_ | std::views::reverse | std::views::take(kQuietStepsMax)) {
      const bool is_busy = step.traffic.*kind.count > kQuietRequestsMax;
      if (is_busy && seconds > 0) break;
      count += step.traffic.*kind.count;
      latency.add(step.traffic.*kind.latency);
      seconds += step.seconds;
      if (is_busy) break;
    }
    add_figures(now, kind.name, count, latency, seconds);
  }
  return ordered_json{{"step_s", kStep.count()},
                      {"steps", std::move(steps)},
                      {"now", std::move(now)},
                      {"errors", errors},
                      {"errors_by_word", errors_by_word}}
      .dump();
}

}  // namespace torc::shell

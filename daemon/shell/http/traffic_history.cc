#include "daemon/shell/http/traffic_history.h"

#include <cmath>
#include <nlohmann/json.hpp>

namespace torc::shell {

void TrafficHistory::add(Time now, const Traffic& traffic) {
  if (began_ == Time{}) {
    began_ = now;
    last_ = traffic;
  }
  if (now - began_ < kStep) return;
  steps_.push_back({std::chrono::duration<double>(now - began_).count(),
                    {.reads = traffic.reads - last_.reads,
                     .writes = traffic.writes - last_.writes,
                     .errors = traffic.errors - last_.errors,
                     .read_latency = traffic.read_latency.since(last_.read_latency),
                     .write_latency = traffic.write_latency.since(last_.write_latency)}});
  if (steps_.size() > kStepsMax) steps_.pop_front();
  began_ = now;
  last_ = traffic;
}

std::string TrafficHistory::to_json() const {
  nlohmann::ordered_json steps = nlohmann::ordered_json::array();
  for (const auto& [seconds, traffic] : steps_) {
    const auto rate = [&](uint64_t count) {
      return std::round(static_cast<double>(count) / seconds);
    };
    const auto ms = [](const node::Latency& latency, double share) {
      return static_cast<double>(latency.quantile_us(share)) / 1000;
    };
    steps.push_back({{"reads_per_s", rate(traffic.reads)},
                     {"writes_per_s", rate(traffic.writes)},
                     {"errors_per_s", rate(traffic.errors)},
                     {"read_p50_ms", ms(traffic.read_latency, 0.5)},
                     {"read_p99_ms", ms(traffic.read_latency, 0.99)},
                     {"write_p50_ms", ms(traffic.write_latency, 0.5)},
                     {"write_p99_ms", ms(traffic.write_latency, 0.99)}});
  }
  return nlohmann::ordered_json{{"step_s", kStep.count()}, {"steps", std::move(steps)}}.dump();
}

}  // namespace torc::shell

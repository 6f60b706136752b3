#include "daemon/shell/http/metric_families.h"

#include <limits>

namespace torc::shell {

prometheus::ClientMetric& MetricFamilies::add_sample(const char* label, std::string_view text) {
  prometheus::ClientMetric& sample = families_.back().metric.emplace_back();
  if (label != nullptr) sample.label = {{label, std::string(text)}};
  return sample;
}

void MetricFamilies::add(double value, const char* label, std::string_view text) {
  prometheus::ClientMetric& sample = add_sample(label, text);
  sample.gauge.value = sample.counter.value = value;
}

void MetricFamilies::add(const node::Latency& latency, const char* label, std::string_view text) {
  prometheus::ClientMetric& sample = add_sample(label, text);
  sample.histogram.sample_count = latency.count();
  sample.histogram.sample_sum = static_cast<double>(latency.sum_us()) / 1e6;
  uint64_t count = 0;
  for (size_t i = 0; i < latency.counts().size(); ++i) {
    count += latency.counts()[i];
    const double end = i < node::Latency::kEnds.size()
                           ? static_cast<double>(node::Latency::kEnds[i]) / 1e6
                           : std::numeric_limits<double>::infinity();
    sample.histogram.bucket.push_back({count, end});
  }
}

void MetricFamilies::label(const char* label, std::string_view text) {
  families_.back().metric.back().label.push_back({label, std::string(text)});
}

std::vector<prometheus::MetricFamily> MetricFamilies::take() {
  std::erase_if(families_, [](const auto& family) { return family.metric.empty(); });
  return std::exchange(families_, {});
}

}  // namespace torc::shell

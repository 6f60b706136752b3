// MetricFamilies: collects metrics for Prometheus, one call for each family or sample. All names
// begin with torc_, or with process_ for what every program has. Used by metrics_text only.
#pragma once

#include <prometheus/metric_family.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/base/util/latency.h"

namespace torc::shell {

class MetricFamilies {
 public:
  using Type = prometheus::MetricType;

  // A family of one sample.
  template <typename Number>
  void gauge(const char* name, const char* help, Number value) {
    begin(Type::Gauge, name, help);
    add(static_cast<double>(value));
  }
  void counter(const char* name, const char* help, uint64_t value) {
    begin(Type::Counter, name, help);
    add(static_cast<double>(value));
  }
  void histogram(const char* name, const char* help, const node::Latency& latency) {
    begin(Type::Histogram, name, help);
    add(latency);
  }

  // A family of several, which the following calls add, each with one label. Without any, there is
  // no family.
  void begin(Type type, const char* name, const char* help) {
    families_.push_back({name, help, type, {}});
  }
  void add(double value, const char* label = nullptr, std::string_view text = {});
  // Gives the sample that was added last one more label.
  void label(const char* label, std::string_view text);
  void add(const node::Latency& latency, const char* label = nullptr, std::string_view text = {});

  std::vector<prometheus::MetricFamily> take();

 private:
  prometheus::ClientMetric& add_sample(const char* label, std::string_view text);

  std::vector<prometheus::MetricFamily> families_;
};

}  // namespace torc::shell

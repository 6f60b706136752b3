#include "daemon/node/base/util/latency.h"

#include <numeric>

namespace torc::node {

void Latency::add(const Latency& other) {
  for (size_t i = 0; i < counts_.size(); ++i) counts_[i] += other.counts_[i];
  sum_us_ += other.sum_us_;
}

uint64_t Latency::count() const {
  return std::accumulate(counts_.begin(), counts_.end(), uint64_t{0});
}

uint64_t Latency::count_above(uint64_t us) const {
  const auto within = std::ranges::upper_bound(kEnds, us) - kEnds.begin();
  return std::accumulate(counts_.begin() + within, counts_.end(), uint64_t{0});
}

std::string Latency::to_string() const {
  std::string text;
  for (size_t i = 0; i < counts_.size(); ++i) {
    if (counts_[i] == 0) continue;
    const std::string end = i < kEnds.size() ? std::to_string(kEnds[i]) : "inf";
    text += (text.empty() ? "" : ",") + end + "=" + std::to_string(counts_[i]);
  }
  return text;
}

Latency Latency::since(const Latency& earlier) const {
  Latency difference = *this;
  for (size_t i = 0; i < counts_.size(); ++i) difference.counts_[i] -= earlier.counts_[i];
  difference.sum_us_ -= earlier.sum_us_;
  return difference;
}

uint64_t Latency::quantile_us(double share) const {
  const double wanted = share * static_cast<double>(count());
  uint64_t seen = 0;
  for (size_t i = 0; i < counts_.size(); ++i) {
    seen += counts_[i];
    if (seen > 0 && static_cast<double>(seen) >= wanted)
      return kEnds[std::min(i, kEnds.size() - 1)];
  }
  return 0;
}

}  // namespace torc::node

#include "daemon/node/base/shared/throttle.h"

#include <algorithm>
#include <utility>

namespace torc::node {

void Throttle::take(TokenBucket& bucket, uint64_t bytes) {
  if (runtime_.now.at - looked_at_ >= kInterval) adapt();
  bytes_ += bytes;
  const uint64_t rate = std::min(rate_, cluster_.view->migration_rate());
  bucket.take(bytes, std::max<uint64_t>(rate, 1), runtime_.now.at);
}

void Throttle::adapt() {
  const Duration since = runtime_.now.at - std::exchange(looked_at_, runtime_.now.at);
  const uint64_t bytes = std::exchange(bytes_, 0);
  const bool has_clients = std::exchange(waits_, disk_.storage_waits) != disk_.storage_waits;
  const uint64_t cluster_rate = cluster_.view->migration_rate();
  if (rate_ == 0 || since >= kRestAfter) {
    wait_at_rest_ = disk_.storage_wait;
    rate_ = cluster_rate;
    return;
  }
  const auto wait_max = std::max(
      kWaitMin,
      Duration(static_cast<int64_t>(static_cast<double>(wait_at_rest_.count()) * kWaitFactor)));
  if (!has_clients) {
    rate_ = cluster_rate;
  } else if (disk_.storage_wait <= wait_max) {
    rate_ = std::min(rate_ + kIncrease, cluster_rate);
  } else {
    // A rate that the streams do not reach slows nothing down.
    const double flow = static_cast<double>(bytes) * 1e6 / static_cast<double>(since.count());
    const double slower = kDecrease * std::min(static_cast<double>(rate_), flow);
    rate_ = std::max(static_cast<uint64_t>(slower), kRateMin);
  }
}

}  // namespace torc::node

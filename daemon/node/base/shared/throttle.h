// Throttle: how fast one stream of moving data may run now: at the cluster's rate, or more slowly
// while it makes clients' requests wait for the disk longer than before. Additive increase,
// multiplicative decrease, as TCP does (Chiu and Jain 1989). One per Node, shared by its streams.
#pragma once

#include <cstdint>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/util/token_bucket.h"

namespace torc::node {

class Throttle {
 public:
  static constexpr Duration kInterval = std::chrono::milliseconds(100);
  // After so long without streams, requests are taken to be at rest again.
  static constexpr Duration kRestAfter = std::chrono::seconds(2);
  // Requests may wait this much longer for the disk than at rest, and always this long.
  static constexpr double kWaitFactor = 1.5;
  static constexpr Duration kWaitMin = std::chrono::milliseconds(2);
  static constexpr double kDecrease = 0.8;
  static constexpr uint64_t kIncrease = 1 << 20;  // bytes/s in each interval
  static constexpr uint64_t kRateMin = 4 << 20;   // bytes/s, if the cluster's rate allows it

  Throttle(const Runtime& runtime, const ClusterState& cluster, const DiskState& disk)
      : runtime_(runtime), cluster_(cluster), disk_(disk) {}

  // A stream has moved so many bytes: its bucket is told, at the present rate.
  void take(TokenBucket& bucket, uint64_t bytes);

 private:
  void adapt();

  const Runtime& runtime_;
  const ClusterState& cluster_;
  const DiskState& disk_;
  uint64_t rate_ = 0;   // bytes/s of one stream; may exceed the cluster's
  uint64_t bytes_ = 0;  // of all streams since looked_at_
  uint64_t waits_ = 0;  // of requests, until then
  Duration wait_at_rest_{};
  Instant looked_at_{};
};

}  // namespace torc::node

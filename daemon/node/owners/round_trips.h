// RoundTrips: how long members take to answer one kind of request, by the smoothed mean and
// deviation of Jacobson (SIGCOMM 1988). What is not measured anew fades, so a member that was slow
// is tried again. A plain value.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>

#include "membership/instant.h"
#include "membership/node_id.h"

namespace torc::node {

class RoundTrips {
 public:
  void note(NodeId member, Duration took, Instant now) {
    Estimate estimate = of(member, now);
    estimate.deviation += (std::chrono::abs(took - estimate.mean) - estimate.deviation) / 4;
    estimate.mean += (took - estimate.mean) / 8;
    estimate.at = now;
    estimates_[member] = estimate;
  }

  Duration mean(NodeId member, Instant now) const { return of(member, now).mean; }
  // Returns the time after which an answer is unusually late, or 0 if nothing is known.
  Duration limit(NodeId member, Instant now) const {
    const Estimate estimate = of(member, now);
    return estimate.mean + 4 * estimate.deviation;
  }

 private:
  struct Estimate {
    Duration mean{};
    Duration deviation{};
    Instant at{};
  };

  // Returns the member's estimate, halved for each second of its age.
  Estimate of(NodeId member, Instant now) const {
    const auto found = estimates_.find(member);
    if (found == estimates_.end()) return {};
    const Estimate& last = found->second;
    const int64_t fading = int64_t{1}
                           << std::clamp<int64_t>((now - last.at) / std::chrono::seconds(1), 0, 32);
    return {last.mean / fading, last.deviation / fading, last.at};
  }

  std::map<NodeId, Estimate> estimates_;
};

}  // namespace torc::node

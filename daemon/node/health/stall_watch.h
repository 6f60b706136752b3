// StallWatch: finds that this daemon keeps being held up, too briefly for gossip to notice, by how
// late its own timer is. Each message tells it, so all members avoid the same one. Driven by its
// Node.
#pragma once

#include <chrono>
#include <cstdint>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/health/recurrence.h"

namespace torc::node {

class StallWatch final : public Part {
 public:
  // No round number: limits on processor time have such periods, and would always miss the timer.
  static constexpr Duration kInterval = std::chrono::milliseconds(170);
  static constexpr Duration kLateFrom = std::chrono::milliseconds(100);

  StallWatch(Runtime& runtime, const ClusterState& cluster, HealthState& health)
      : runtime_(runtime), cluster_(cluster), health_(health) {}

  void start();
  void on_heard(const pb::Envelope& message) { note({message.from()}, message.is_stalling()); }
  void on_deadline(uint64_t cookie) override;

 private:
  void note(NodeId member, bool is_stalling);

  Runtime& runtime_;
  const ClusterState& cluster_;
  HealthState& health_;
  Instant due_{};
  Recurrence<5, 3> stalls_;
};

}  // namespace torc::node

// Autopilot: looks each second for the next step (autopilot_rules.h), and proposes it as an epoch
// once it is ready. A step that is due and held back is a condition. Each member goes by its own
// view of who is down and for how long; the voters take turns. Driven by its Node.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/base/state/time_state.h"
#include "daemon/node/epochs/autopilot_rules.h"
#include "daemon/node/epochs/proposal.h"

namespace torc::node {

// REQUIRES: the view is set.
Situation situation_of(const Runtime& runtime, const ClusterState& cluster, const TimeState& time,
                       const HealthState& health);

class Autopilot final : public Part {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);
  // For each living voter before this one.
  static constexpr Duration kTurn = std::chrono::seconds(2);

  Autopilot(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
            const HealthState& health, const Propose& propose)
      : runtime_(runtime), cluster_(cluster), time_(time), health_(health), propose_(propose) {}

  // Called once, when this daemon has become a member.
  void start() { on_deadline(0); }
  void on_deadline(uint64_t cookie) override;

 private:
  void show(const std::optional<Step>& step);
  // When this daemon proposes a step that has become ready now; nullopt: it has no vote.
  std::optional<Instant> turn() const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  const HealthState& health_;
  const Propose& propose_;
  std::optional<Instant> propose_at_;
};

}  // namespace torc::node

// ClockAlarms: tells the operator what is wrong with clocks and with the cluster's time. It decides
// nothing, and looks once a second. Driven by its Node.
#pragma once

#include <map>
#include <string>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/time_state.h"

namespace torc::node {

class ClockAlarms final : public Part {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);
  // So long the alarm about an absurd clock outlasts its last message.
  static constexpr Duration kAbsurdFor = std::chrono::seconds(30);

  ClockAlarms(Runtime& runtime, const ClusterState& cluster, const TimeState& time)
      : runtime_(runtime), cluster_(cluster), time_(time) {}

  void start() { runtime_.deadlines.set(runtime_.now.at + kInterval, *this, 0); }
  // A message was ignored because its hybrid clock is implausibly far ahead.
  void on_absurd_clock(NodeId from);
  void on_deadline(uint64_t cookie) override;

 private:
  void judge_own_clock();
  void judge_time();
  void judge_absurd_clocks();

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  std::map<std::string, Instant> absurd_;  // by member: when it was last seen
};

}  // namespace torc::node

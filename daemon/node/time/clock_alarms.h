// ClockAlarms: tells the operator what is wrong with clocks and with the cluster's time. It decides
// nothing, and looks once a second. Driven by its Node.
#pragma once

#include <map>
#include <string>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/base/time_state.h"

namespace torc::node {

inline constexpr const char* kNoClocksWords =
    "this daemon hears the clocks of too few members, so lifetimes and atomic commands can fail: "
    "are they down, is UDP blocked on the peer port, does this machine stall, or do clocks keep "
    "jumping?";

inline constexpr const char* kClocksDifferWords =
    "the time by which keys expire is a guess, and may be far behind, so no lifetime can begin: "
    "compare the members' clocks with a right one and correct them, or start the members that are "
    "down";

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
  // Each is empty when all is well.
  std::string own_clock_text() const;
  std::string time_text() const;
  std::string lead_text() const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  std::string own_clock_alarm_;
  std::string time_alarm_;
  std::string lead_alarm_;
  std::map<std::string, Instant> absurd_;  // the alarms, and when each was last confirmed
};

}  // namespace torc::node

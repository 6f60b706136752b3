// FlapWatch: alarms for trouble that is over each time before anything else tells of it: daemons
// that keep restarting or stalling, and requests that keep timing out while enough members count as
// up. Driven by its Node.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/health/recurrence.h"

namespace torc::node {

class FlapWatch final : public Part {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);
  // So many returns make a member flap, unless it runs for so many seconds between two.
  static constexpr uint32_t kReturnsMin = 3;
  static constexpr int kSteadySeconds = 30;
  // A durable_counter: the last start of this daemon that ran so long. The others cannot tell of
  // restarts if they restart as well.
  static constexpr std::string_view kSteadyName = "steady_start";

  FlapWatch(Runtime& runtime, const ClusterState& cluster, HealthState& health)
      : runtime_(runtime), cluster_(cluster), health_(health) {}

  // `restarts` as in DurableState. REQUIRES: the view is set.
  void start(uint64_t restarts);
  void on_deadline(uint64_t cookie) override;
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;

 private:
  enum Timer : uint64_t { kLook, kSteady };
  struct Member {
    uint64_t start = 0;  // as gossip knew them at the last look
    bool is_alive = false;
    Recurrence<kReturnsMin, kSteadySeconds> returns{};
    std::array<uint64_t, 4> earlier_starts{};  // the latest first
  };
  using Timeouts = Recurrence<5, 10>;  // of intervals

  void store_steady();
  void show_members();
  void show_timeouts();

  Runtime& runtime_;
  const ClusterState& cluster_;
  HealthState& health_;
  uint64_t restarts_ = 0;
  bool keeps_restarting_ = false;     // this daemon
  std::map<NodeId, Member> members_;  // the others
  Timeouts timeouts_;
  Timeouts only_timeouts_;  // since a request was served
};

}  // namespace torc::node

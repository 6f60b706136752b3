// VersionWatch: compares this daemon's version of torc with the versions of its peers, which their
// gossip carries. While live members run another version, as in a rolling upgrade, an alarm names
// them. It has no other effect. Driven by its Node.
#pragma once

#include <string>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class VersionWatch final : public Part {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);
  static constexpr size_t kNamedMax = 8;  // the alarm only counts the rest

  VersionWatch(Runtime& runtime, const ClusterState& cluster)
      : runtime_(runtime), cluster_(cluster) {}

  // Called once, when this daemon has become a member.
  void start();
  // Compares the versions, once per interval.
  void on_deadline(uint64_t cookie) override;

 private:
  std::string difference() const;  // "1.0.0: n3 runs 1.1.0"; empty: none

  Runtime& runtime_;
  const ClusterState& cluster_;
};

}  // namespace torc::node

// FeatureGate: keeps what is new away from programs that cannot read it (base/feature_level.h). It
// refuses commands above the cluster's level, proposes a higher level once every member supports
// it, and from then on lets no older program count as a member. Driven by its Node.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/epochs/proposal.h"
#include "daemon/node/epochs/topology_keeper.h"

namespace torc::node {

class FeatureGate final : public Part {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);

  FeatureGate(Runtime& runtime, const ClusterState& cluster, TopologyKeeper& keeper,
              const Propose& propose)
      : runtime_(runtime), cluster_(cluster), keeper_(keeper), propose_(propose) {}

  // All methods REQUIRE that the view is set. Called once.
  void start();
  // Notes the level of the sender. If that is too old, it is told so.
  void on_heard(const pb::Envelope& message);
  // Nullopt: the cluster's level allows the request.
  std::optional<ErrorReply> refusal(const Request& request) const;
  void on_deadline(uint64_t cookie) override;

 private:
  struct Heard {
    FeatureLevel level = FeatureLevel::kFirst;
    bool is_refused = false;        // its last message was
    std::optional<Address> tell{};  // where it has been refused since the last look
  };

  // Members that are not known to run a program of this level: older, down, or not heard yet.
  std::vector<std::string> lacking(FeatureLevel level) const;
  // The level rises only if this member supports it.
  bool waits_for(NodeId id) const;
  void raise();
  void turn_away();

  Runtime& runtime_;
  const ClusterState& cluster_;
  TopologyKeeper& keeper_;
  const Propose& propose_;
  std::map<NodeId, Heard> heard_;  // of members
  std::optional<Instant> propose_at_;
};

}  // namespace torc::node

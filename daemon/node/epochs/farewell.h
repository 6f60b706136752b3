// Farewell: what a daemon still owes the cluster when an epoch no longer names it. It may be one of
// few that know that epoch, and that refuse requests which do not; so it stays, and sends the epoch
// to its voters, until a majority of them hold it, and a majority of the new owners of each
// partition that this daemon owned. Owned by TopologyKeeper.
#pragma once

#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "membership/topology.h"

namespace torc::node {

class Farewell final : public Part {
 public:
  static constexpr Duration kTellAgain = std::chrono::milliseconds(300);

  Farewell(Runtime& runtime, ClusterState& cluster) : runtime_(runtime), cluster_(cluster) {}

  // The daemon has learnt of an epoch that does not name it. The newest such epoch is kept as
  // ClusterState::dismissal.
  void begin(std::shared_ptr<const membership::Topology> topology);
  void on_addresses(const pb::MemberAddresses& told);
  // A voter holds this epoch, durably.
  void on_held(NodeId voter, uint64_t epoch);
  // True once, when enough of them do, and the daemon may go.
  bool take_done() { return std::exchange(is_done_, false); }

  void on_deadline(uint64_t cookie) override;

 private:
  void tell();
  bool is_held_by_enough() const;

  Runtime& runtime_;
  ClusterState& cluster_;
  std::set<std::vector<NodeId>> groups_;  // of which a majority has to hold it
  std::set<NodeId> holders_;
  bool is_done_ = false;
  Deadlines::Handle timer_ = 0;
};

}  // namespace torc::node

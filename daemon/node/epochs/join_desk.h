// JoinDesk: newcomers that asked this daemon to be let in, until an epoch names them. Those that
// can share an epoch join together; the others are told why not and ask again, since this daemon
// may be behind, or the reason may pass. Driven by the EpochProposer.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/epochs/epoch_change.h"
#include "daemon/node/epochs/topology_keeper.h"

namespace torc::node {

inline constexpr const char* kForkedWords =
    "two topologies of one epoch exist; no change is possible until an operator has resolved this";

class JoinDesk {
 public:
  // Requests that arrive within this window share one epoch.
  static constexpr Duration kWindow = std::chrono::milliseconds(200);
  // A newcomer that has not asked again for so long may have ended.
  static constexpr Duration kSilenceMax = std::chrono::seconds(5);
  // Gossip calls a new member dead until it is first heard. For so long after an epoch, a member
  // that was never heard is not replaced.
  static constexpr Duration kUnheardMax = std::chrono::seconds(10);
  static constexpr size_t kJoinsMax = 256;  // waiting; more are dropped, and come again
  static constexpr int kOthersMax = 16;     // members that a waiting newcomer is told
  static constexpr uint64_t kWindowTimer = 0;

  // `owner` is told when the window is over, by the timer kWindowTimer.
  JoinDesk(Runtime& runtime, const ClusterState& cluster, const HealthState& health,
           const DiskState& disk, TopologyKeeper& keeper, Part& owner)
      : runtime_(runtime),
        cluster_(cluster),
        health_(health),
        disk_(disk),
        keeper_(keeper),
        owner_(owner) {}

  // A non-empty `wait` is a reason to ask again later, unless the request is refused for good.
  // REQUIRES: the view is set.
  void on_join(const pb::Envelope& message, const std::string& wait);

  bool has_any() const { return !joins_.empty() || !heirs_.empty(); }
  bool has_silent() const;
  bool window_is_over() const { return window_timer_ == 0; }
  // All waiting requests as one change. They keep waiting until a view names the members.
  EpochChange change() const;
  // The requests can no longer share an epoch: drops them all. Those that can still be admitted are
  // sent again.
  void drop_all(const std::string& reason);

  void on_view_changed();
  void on_window_over() { window_timer_ = 0; }

 private:
  // Whether this member may have joined in an epoch that is not known here. Zero: any member.
  bool may_have_missed(NodeId member) const;
  // A daemon that has lost its store asks for a place that has long been another's.
  bool is_superseded(const pb::JoinRequest& join) const;
  bool is_waiting(NodeId newcomer) const;
  bool may_have_just_joined(const std::string& name) const;
  // Why nobody can take the place of this member now: the last copy of its data would be given up.
  // REQUIRES: there is such a member.
  std::string copy_objection(const std::string& name) const;
  void refuse(const Address& to, const pb::TopologyMember& newcomer, const std::string& reason,
              pb::JoinRefused::Kind kind);
  void add_others(pb::JoinRefused& message) const;
  // Its name; empty when there is none.
  std::string living_member_at(const Address& address) const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  const DiskState& disk_;
  TopologyKeeper& keeper_;
  Part& owner_;
  std::vector<pb::TopologyMember> joins_;
  std::vector<pb::TopologyMember> heirs_;  // to take over the name of a dead member
  std::map<NodeId, Instant> asked_at_;     // last, by each of them
  Deadlines::Handle window_timer_ = 0;
  Instant hears_all_at_;
  uint32_t version_ = 0;  // of the cluster, when the waiting requests were checked
};

}  // namespace torc::node

// ClusterState: who this daemon is, who the members are, and where they are. Each field has one
// writer; all other parts get the state as const.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "daemon/node/base/interface/node_config.h"
#include "daemon/node/base/interface/slot_masters.h"
#include "daemon/node/base/state/cluster_view.h"
#include "daemon/node/base/state/database_use.h"
#include "membership/gossip.h"

namespace torc::node {

class ClusterState {
 public:
  explicit ClusterState(const NodeConfig& config) : config_(config) {}

  NodeId self{};  // zero until the identity is read or minted. Set by the Node.
  // Null until this daemon is a member. Set by TopologyKeeper.
  std::shared_ptr<const ClusterView> view{};
  membership::Gossip* gossip = nullptr;  // null until it has started. Set by GossipLink.
  // Daemons that follow another topology were heard lately. Set by TopologyKeeper.
  bool is_forked = false;
  uint64_t told_epoch = 0;  // the highest that another member has told of. Set by TopologyKeeper.
  Instant flush_expected_until{};  // some member has just ordered one. Set by the Flusher.
  // Where the members were last met, this daemon included; empty unless it has moved. Set by
  // AddressBook.
  std::map<NodeId, Address> last_met{};
  // A newer epoch than that of the view, which no longer names this daemon. Set by Farewell.
  std::shared_ptr<const membership::Topology> dismissal{};
  // Its tables, if its members answer this daemon while it drains. Set by Farewell.
  std::shared_ptr<const ClusterView> dismissal_view{};
  // Where its members are, as they have told; these count before gossip. Set by Farewell.
  std::map<NodeId, Address> dismissal_addresses{};
  // Null until this daemon is a member, and if it has no cluster port. Set by the SlotDirectory.
  std::shared_ptr<const SlotMasters> masters{};
  DatabaseUse databases{};  // Set by the SizeBoard.

  // By which requests are addressed to owners. REQUIRES: the view is set.
  const ClusterView& newest_view() const { return dismissal_view ? *dismissal_view : *view; }

  // Whether this daemon is the master of the key's slot. It is if there are no masters.
  bool is_master_of(std::string_view key) const {
    return masters == nullptr || masters->is_own(view->partition_of(key));
  }

  // A member's current address, from gossip; last_address_of() when gossip does not know it.
  Address address_of(NodeId id) const;
  // From `last_met`, or else from the topology or the dismissal; the default address when unknown.
  Address last_address_of(NodeId id) const;
  // The address at which clients reach it.
  Address client_address_of(NodeId id) const;
  // This daemon counts as alive, members that gossip does not know as dead.
  membership::Liveness liveness_of(NodeId id) const;
  bool is_live(NodeId id) const { return membership::is_live(liveness_of(id)); }
  // False once gossip has told that the member is dead or has left.
  bool may_live(NodeId id) const;
  // None while the member has not been heard of.
  membership::Tags tags_of(NodeId id) const;
  // The member's name for logs and errors; its id when the topology does not contain it.
  std::string name_of(NodeId id) const;

  // This daemon is out, or has yet to learn whether it is.
  bool may_be_out() const { return told_epoch > view->epoch() || named_in_topology(self)->out(); }
  // Whether gossip knows the member at another address than this.
  bool is_elsewhere(NodeId id, const Address& address) const;

  // What gossip and the topology know about a member; null when nothing.
  const membership::MemberInfo* heard_of(NodeId id) const;
  // Like heard_of(), but also of this daemon itself.
  const membership::MemberInfo* gossiped_about(NodeId id) const;
  const pb::TopologyMember* named_in_topology(NodeId id) const;

 private:
  const NodeConfig& config_;
};

}  // namespace torc::node

#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

Address ClusterState::address_of(NodeId id) const {
  if (id == self) return config_.peer;
  if (const auto told = dismissal_addresses.find(id); told != dismissal_addresses.end())
    return told->second;
  if (const membership::MemberInfo* heard = heard_of(id)) return heard->peer;
  return last_address_of(id);
}

Address ClusterState::last_address_of(NodeId id) const {
  if (const auto met = last_met.find(id); met != last_met.end()) return met->second;
  const pb::TopologyMember* named = named_in_topology(id);
  if (named == nullptr && dismissal != nullptr) named = dismissal->find(id);
  return named != nullptr ? Address::from_bytes(named->peer()) : Address{};
}

Address ClusterState::client_address_of(NodeId id) const {
  if (id == self) return config_.client;
  const membership::MemberInfo* heard = heard_of(id);
  if (heard != nullptr && heard->incarnation > 0) return heard->client;
  // Where a member was before it moved, a copy of it may run.
  const pb::TopologyMember* named = named_in_topology(id);
  if (named == nullptr || address_of(id) != Address::from_bytes(named->peer())) return {};
  return Address::from_bytes(named->client());
}

membership::Liveness ClusterState::liveness_of(NodeId id) const {
  if (id == self) return membership::Liveness::kAlive;
  const membership::MemberInfo* heard = heard_of(id);
  return heard != nullptr ? heard->liveness : membership::Liveness::kDead;
}

bool ClusterState::may_live(NodeId id) const {
  const membership::MemberInfo* heard = heard_of(id);
  return heard == nullptr || heard->incarnation == 0 || membership::is_live(heard->liveness);
}

membership::Tags ClusterState::tags_of(NodeId id) const {
  const membership::MemberInfo* heard = gossiped_about(id);
  return heard != nullptr ? heard->tags : membership::Tags();
}

std::string ClusterState::name_of(NodeId id) const {
  const pb::TopologyMember* named = named_in_topology(id);
  return named != nullptr ? named->name() : id.to_string();
}

bool ClusterState::is_elsewhere(NodeId id, const Address& address) const {
  const membership::MemberInfo* heard = heard_of(id);
  return heard != nullptr && heard->incarnation > 0 && heard->peer != address;
}

const membership::MemberInfo* ClusterState::heard_of(NodeId id) const {
  return gossip != nullptr ? gossip->find(id) : nullptr;
}

const membership::MemberInfo* ClusterState::gossiped_about(NodeId id) const {
  return id == self && gossip != nullptr ? &gossip->self() : heard_of(id);
}

const pb::TopologyMember* ClusterState::named_in_topology(NodeId id) const {
  return view != nullptr ? view->topology().find(id) : nullptr;
}

}  // namespace torc::node

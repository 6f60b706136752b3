#include "daemon/node/identity/spare_copies.h"

#include <algorithm>
#include <map>

#include "daemon/node/base/state/owners.h"

namespace torc::node {
namespace {

// `needed` tells how many copies a partition with so many owners needs.
template <typename Needed>
bool has_copies(const ClusterView& view, NodeId member, const std::function<bool(NodeId)>& can_give,
                Needed needed) {
  std::map<NodeId, bool> givers;
  for (const pb::TopologyMember& other : view.topology().body().members()) {
    const NodeId id{other.id()};
    givers[id] = id != member && can_give(id);
  }
  for (uint32_t partition = 0; partition < view.partitions(); ++partition) {
    const std::span<const NodeId> owners = view.owners(partition);
    if (!contains(owners, member)) continue;
    const auto copies = static_cast<size_t>(
        std::ranges::count_if(owners, [&](NodeId owner) { return givers[owner]; }));
    if (copies < needed(owners.size())) return false;
  }
  return true;
}

}  // namespace

bool has_spare_copies(const ClusterView& view, NodeId member,
                      const std::function<bool(NodeId)>& can_give) {
  return has_copies(view, member, can_give, [](size_t owners) { return read_quorum(owners); });
}

bool has_spare_copy(const ClusterView& view, NodeId member,
                    const std::function<bool(NodeId)>& can_give) {
  return has_copies(view, member, can_give, [](size_t) { return size_t{1}; });
}

bool has_spare_quorum(const ClusterView& view, NodeId member,
                      const std::function<bool(NodeId)>& can_give) {
  return has_copies(view, member, can_give, membership::majority_of);
}

bool has_spare_copies(const ClusterView& view, NodeId member) {
  return has_spare_copies(view, member, [](NodeId) { return true; });
}

pb::Place place_of_self(const Runtime& runtime, const ClusterState& cluster,
                        const membership::Topology* newer) {
  constexpr int kOthersMax = 16;
  pb::Place place;
  place.set_name(cluster.name_of(cluster.self));
  place.set_cluster_id(cluster.view->topology().cluster_id());
  const pb::TopologyMember* const former = cluster.view->topology().find(runtime.config.former_id);
  const bool replaces = former != nullptr && former->name() == place.name();
  place.set_node_id(replaces ? former->id() : cluster.self.value);
  std::vector<Address> seeds;
  for (int i = 0; newer != nullptr && i < std::min(newer->body().members_size(), kOthersMax); ++i) {
    seeds.push_back(Address::from_bytes(newer->body().members(i).peer()));
  }
  bool has_heard_all = true;
  const bool has_others = has_spare_copies(*cluster.view, cluster.self);
  for (const pb::TopologyMember& member : cluster.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (id == cluster.self || membership::is_dataless(member) || place.others_size() == kOthersMax)
      continue;
    if (has_others) place.add_others(cluster.address_of(id).to_bytes());
    const membership::MemberInfo* const heard = cluster.heard_of(id);
    if (heard != nullptr && heard->incarnation > 0) {
      seeds.push_back(heard->peer);
    } else {
      has_heard_all = false;
    }
  }
  // These are the seeds that the last start has left.
  if (!has_heard_all)
    seeds.insert(seeds.end(), runtime.config.join.begin(), runtime.config.join.end());
  for (const Address& seed : seeds) {
    const std::string bytes = seed.to_bytes();
    const bool is_new = std::ranges::find(place.seeds(), bytes) == place.seeds().end();
    if (is_new && place.seeds_size() < 2 * kOthersMax) place.add_seeds(bytes);
  }
  for (const Address& address : runtime.config.left) place.add_left(address.to_bytes());
  if (place.left_size() > 0) place.set_peer(runtime.config.peer.to_bytes());
  return place;
}

bool is_one_of_two_voters(const ClusterView& view, NodeId member) {
  const std::vector<NodeId> voters = membership::voters(view.topology());
  return voters.size() == 2 && contains(voters, member);
}

}  // namespace torc::node

#include "daemon/node/atomic/reach.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

namespace torc::node {
namespace {

bool takes_writes(const ClusterState& cluster, const HealthState& health, NodeId member) {
  const auto told = health.refusals.find(member);
  const bool refuses =
      (told != health.refusals.end() && told->second.values) || health.is_disk_stuck(member);
  return cluster.is_live(member) && !health.doubtful_members.contains(member) && !refuses;
}

// Found at either end: a link can be bad in one direction.
std::set<NodeId> bad_links_of(const ClusterState& cluster, const HealthState& health,
                              NodeId member) {
  std::set<NodeId> ends;
  const auto add = [&](NodeId teller, const std::set<NodeId>& told) {
    if (teller == member) ends.insert(told.begin(), told.end());
    if (told.contains(member)) ends.insert(teller);
  };
  add(cluster.self, health.with_bad_links);
  for (const auto& [teller, told] : health.others_with_bad_links) add(teller, told);
  return ends;
}

bool lacks_majority(const ClusterState& cluster, const HealthState& health, uint32_t partition,
                    const std::set<NodeId>& without) {
  const auto are_too_few = [&](std::span<const NodeId> owners) {
    const auto serving = std::ranges::count_if(owners, [&](NodeId owner) {
      return takes_writes(cluster, health, owner) && !without.contains(owner);
    });
    return std::cmp_less(serving, membership::majority_of(owners.size()));
  };
  const ClusterView& view = *cluster.view;
  return are_too_few(view.owners(partition)) ||
         (!view.is_settled(partition) && are_too_few(view.next_owners(partition)));
}

}  // namespace

bool is_cut_off(const ClusterState& cluster, const HealthState& health, NodeId member,
                uint32_t partition) {
  const std::set<NodeId>& cut = health.cuts_of(member);
  return !cut.empty() && lacks_majority(cluster, health, partition, cut);
}

bool needs_bad_link(const ClusterState& cluster, const HealthState& health, NodeId member,
                    uint32_t partition) {
  std::set<NodeId> bad = bad_links_of(cluster, health, member);
  if (bad.empty()) return false;
  const std::set<NodeId>& cut = health.cuts_of(member);
  bad.insert(cut.begin(), cut.end());
  return bad.contains(cluster.self) || lacks_majority(cluster, health, partition, bad);
}

}  // namespace torc::node

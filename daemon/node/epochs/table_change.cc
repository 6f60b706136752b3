#include "daemon/node/epochs/table_change.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace torc::node {
namespace {

using placement::MemberIndex;
using placement::RingSnapshot;

struct Row {
  std::vector<NodeId> owners;
  uint64_t changed_at = 0;
};

// A table of these members by node id. Owners that are not among them are left out.
RingSnapshot table_of(const pb::TopologyBody& body, uint32_t partitions, uint32_t replication,
                      const std::function<Row(uint32_t)>& row_of) {
  std::map<std::string, NodeId> members;
  for (const pb::TopologyMember& member : body.members()) {
    if (member.role() != pb::JOINING && !membership::is_dataless(member))
      members.emplace(member.name(), NodeId{member.id()});
  }
  std::vector<std::string> names;
  std::map<NodeId, MemberIndex> indexes;
  for (const auto& [name, id] : members) {
    indexes.emplace(id, static_cast<MemberIndex>(names.size()));
    names.push_back(name);
  }

  std::vector<MemberIndex> owners(size_t{partitions} * replication);
  std::vector<uint8_t> counts(partitions, 0);
  std::vector<uint64_t> changed_at(partitions);
  for (uint32_t p = 0; p < partitions; ++p) {
    const Row row = row_of(p);
    changed_at[p] = row.changed_at;
    for (const NodeId owner : row.owners) {
      const auto index = indexes.find(owner);
      if (index != indexes.end()) owners[size_t{p} * replication + counts[p]++] = index->second;
    }
  }
  return {partitions,        replication,       std::move(names),
          std::move(owners), std::move(counts), std::move(changed_at)};
}

std::vector<NodeId> sorted(std::span<const NodeId> ids) {
  std::vector<NodeId> result(ids.begin(), ids.end());
  std::ranges::sort(result);
  return result;
}

}  // namespace

TableChange::TableChange(const ClusterView& view, const pb::TopologyBody& body,
                         const RingSnapshot& claimed)
    : source_(present_table(view, body)), target_(claimed), settled_(view.partitions()) {
  std::map<std::string_view, NodeId> claimants;
  std::set<NodeId> members;
  for (const pb::TopologyMember& member : body.members()) {
    members.insert({member.id()});
    if (member.role() != pb::LEAVING) claimants.emplace(member.name(), NodeId{member.id()});
  }
  std::vector<NodeId> by_index;
  for (const std::string& name : claimed.members()) by_index.push_back(claimants.at(name));

  PartitionSet changed(view.partitions());
  for (uint32_t p = 0; p < view.partitions(); ++p) {
    std::vector<NodeId> to;
    for (const MemberIndex owner : claimed.owners(p)) to.push_back(by_index[owner]);
    const std::vector<NodeId> was = sorted(view.owners(p));
    std::vector<NodeId> from = was;
    std::erase_if(from, [&](NodeId id) { return !members.contains(id); });
    std::ranges::sort(to);
    // Also if it goes on moving to the same owners: these begin anew, without what they have taken.
    if (from != was || to != was || !view.is_settled(p)) changed.insert(p);
    // Where all who held a partition are gone, there is nothing to move.
    if (from == to || from.empty()) settled_.insert(p);
  }
  target_ = stamped(
      claimed, [&](uint32_t p) { return changed.contains(p) ? body.epoch() : view.changed_at(p); });
}

RingSnapshot stamped(const RingSnapshot& ring,
                     const std::function<uint64_t(uint32_t)>& changed_at) {
  std::vector<MemberIndex> owners(size_t{ring.partitions()} * ring.replication());
  std::vector<uint8_t> counts;
  std::vector<uint64_t> epochs;
  for (uint32_t p = 0; p < ring.partitions(); ++p) {
    const auto row = ring.owners(p);
    std::ranges::copy(row, owners.begin() + static_cast<ptrdiff_t>(p) * ring.replication());
    counts.push_back(static_cast<uint8_t>(row.size()));
    epochs.push_back(changed_at(p));
  }
  return {ring.partitions(), ring.replication(), ring.members(),
          std::move(owners), std::move(counts),  std::move(epochs)};
}

RingSnapshot present_table(const ClusterView& view, const pb::TopologyBody& body) {
  // Not that of an attempt to have more copies which is being aborted.
  uint32_t replication =
      std::min(body.parameters().replication(),
               std::max(view.source_ring().replication(), view.ring().replication()));
  for (uint32_t p = 0; p < view.partitions(); ++p) {
    replication = std::max(replication, static_cast<uint32_t>(view.owners(p).size()));
  }
  return table_of(body, view.partitions(), replication, [&](uint32_t p) {
    const auto owners = view.owners(p);
    return Row{{owners.begin(), owners.end()},
               view.is_settled(p) ? view.changed_at(p) : body.epoch()};
  });
}

}  // namespace torc::node

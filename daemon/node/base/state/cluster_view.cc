#include "daemon/node/base/state/cluster_view.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "placement/claim.h"
#include "placement/compat/redis_slots.h"
#include "placement/hash.h"
#include "storage/keys/placed_keys.h"

namespace torc::node {

std::expected<std::shared_ptr<const ClusterView>, std::string> ClusterView::build(
    std::shared_ptr<const membership::Topology> topology) {
  const pb::TopologyBody& body = topology->body();
  if (body.parameters().policy_version() > placement::kPlacementVersion) {
    return std::unexpected("placement version " +
                           std::to_string(body.parameters().policy_version()) +
                           " is newer than this program");
  }
  auto source = decode(*topology, body.ring(), Side::kFrom);
  if (!source) return std::unexpected(source.error());
  std::shared_ptr<ClusterView> view(new ClusterView(topology, *std::move(source)));
  if (view->follows_slots() && view->partitions() > placement::compat::kRedisSlots)
    return std::unexpected("the ring has more partitions than there are slots");
  if (body.transition().empty()) {
    view->find_uncounted();
    return view;
  }

  pb::Transition& transition = view->transition_;
  if (!transition.ParseFromString(body.transition()) || transition.id() == 0 ||
      transition.id() > topology->epoch()) {
    return std::unexpected("the transition does not parse");
  }
  auto target = decode(*topology, transition.target(), Side::kTo);
  if (!target) return std::unexpected(target.error());
  view->target_ = *std::move(target);
  view->settled_ = PartitionSet(transition.settled(), view->partitions());
  transition.clear_target();
  transition.clear_settled();
  view->find_uncounted();
  return view;
}

void ClusterView::find_uncounted() {
  for (const pb::TopologyMember& member : topology_->body().members()) {
    if (membership::is_out(member) || membership::is_dataless(member))
      uncounted_.insert({member.id()});
  }
  for (uint32_t partition = 0; partition < partitions() && !uncounted_.empty(); ++partition) {
    for (const NodeId owner : owners(partition)) uncounted_.erase(owner);
  }
}

std::expected<ClusterView::Table, std::string> ClusterView::decode(
    const membership::Topology& topology, std::string_view bytes, Side side) {
  auto ring = placement::RingSnapshot::decode(bytes);
  if (!ring) return std::unexpected("the ring does not decode: " + ring.error());
  if (ring->partitions() != topology.body().parameters().partitions()) {
    return std::unexpected("the ring has another size than the topology says");
  }

  const pb::MemberRole stranger = side == Side::kFrom ? pb::JOINING : pb::LEAVING;
  std::map<std::string_view, NodeId> members;
  for (const pb::TopologyMember& member : topology.body().members()) {
    if (member.role() != stranger) members.emplace(member.name(), NodeId{member.id()});
  }
  std::vector<NodeId> ids;  // by MemberIndex
  ids.reserve(ring->members().size());
  for (const std::string& name : ring->members()) {
    const auto member = members.find(name);
    if (member == members.end()) {
      return std::unexpected("the ring names '" + name + "', who is not a member");
    }
    ids.push_back(member->second);
  }

  std::vector<uint16_t> row_of;
  std::vector<Table::Row> rows;
  std::vector<NodeId> owners;
  std::map<std::vector<placement::MemberIndex>, uint16_t> numbers;
  for (uint32_t partition = 0; partition < ring->partitions(); ++partition) {
    if (ring->changed_at(partition) > topology.epoch()) {
      return std::unexpected("the ring knows a change of a later epoch");
    }
    const auto row = ring->owners(partition);
    const auto [known, is_new] =
        numbers.try_emplace({row.begin(), row.end()}, static_cast<uint16_t>(rows.size()));
    row_of.push_back(known->second);
    if (!is_new) continue;
    rows.push_back({static_cast<uint32_t>(owners.size()), static_cast<uint32_t>(row.size())});
    for (const placement::MemberIndex index : row) owners.push_back(ids[index]);
  }
  return Table{*std::move(ring), std::move(row_of), std::move(rows), std::move(owners)};
}

ClusterView::ClusterView(std::shared_ptr<const membership::Topology> topology, Table source)
    : topology_(std::move(topology)), source_(std::move(source)) {
  std::ranges::copy(topology_->body().flushes() | std::views::take(storage::kDatabases),
                    flushes_.begin());
  last_flush_ = std::ranges::max(flushes_);
  for (const pb::DatabaseLimit& limit : topology_->body().limits()) {
    if (limit.database() >= storage::kDatabases) continue;
    limits_.push_back(limit);
    limited_databases_.set(limit.database());
    caches_[limit.database()] = limit.evicts();
  }
}

const pb::DatabaseLimit& ClusterView::limit_of(storage::Database database) const {
  const auto found = std::ranges::find(limits_, database, &pb::DatabaseLimit::database);
  return found != limits_.end() ? *found : pb::DatabaseLimit::default_instance();
}

std::string ClusterView::distinct_name(NodeId member) const {
  const pb::TopologyMember* const named = topology_->find(member);
  if (named == nullptr) return member.to_string();
  const auto name_of = [](const pb::TopologyMember& other) { return other.name(); };
  if (std::ranges::count(topology_->body().members(), named->name(), name_of) == 1)
    return named->name();
  return (named->role() == pb::LEAVING ? "the former " : "the new ") + named->name();
}

uint32_t ClusterView::partition_of(std::string_view key) const {
  if (storage::is_reserved(key)) {
    if (const auto named = storage::named_partition(key)) return *named % partitions();
  }
  if (follows_slots()) return placement::partition_by_slot(storage::plain_name(key), partitions());
  return placement::partition_of(key, partitions(), topology_->body().parameters().hash_seed());
}

bool ClusterView::follows_slots() const {
  return topology_->body().parameters().policy_version() >= placement::kSlotsVersion;
}

std::map<NodeId, uint32_t> ClusterView::owned_counts() const {
  std::map<NodeId, uint32_t> counts;
  for (uint32_t partition = 0; partition < partitions(); ++partition) {
    for (const NodeId owner : owners(partition)) ++counts[owner];
  }
  return counts;
}

uint64_t ClusterView::shortfall() const {
  const size_t wanted = topology_->body().parameters().replication();
  uint64_t missing = 0;
  for (uint32_t partition = 0; partition < partitions(); ++partition) {
    missing += wanted - std::min(wanted, owners(partition).size());
  }
  return missing;
}

Duration request_timeout(const ClusterView& view) {
  constexpr uint32_t kDefaultMs = 5000;
  const uint32_t ms = view.topology().body().parameters().request_timeout_ms_max();
  return std::chrono::milliseconds(ms == 0 ? kDefaultMs : ms);
}

}  // namespace torc::node

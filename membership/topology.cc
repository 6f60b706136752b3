#include "membership/topology.h"

#include <google/protobuf/message_lite.h>
#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <iterator>
#include <map>
#include <string_view>
#include <utility>

namespace torc::membership {
namespace {

constexpr uint32_t kPartitionsMax = 65536;
constexpr uint32_t kReplicationMax = 16;
constexpr size_t kNameBytesMax = 255;

std::string label(const pb::TopologyMember& member) {
  return "member " + NodeId{member.id()}.to_string() + " ('" + member.name() + "')";
}

// The first rule that `body` breaks; empty if it is valid.
std::string parameters_error(const pb::TopologyBody& body) {
  if (body.cluster_id() == 0) return "no cluster id";
  if (body.epoch() == 0) return "epoch 0; the first epoch is 1";
  const uint32_t partitions = body.parameters().partitions();
  if (!std::has_single_bit(partitions) || partitions > kPartitionsMax) {
    return "partitions " + std::to_string(partitions) + " is not a power of two up to " +
           std::to_string(kPartitionsMax);
  }
  const uint32_t replication = body.parameters().replication();
  if (replication < 1 || replication > kReplicationMax) {
    return "replication " + std::to_string(replication) + " is not within 1.." +
           std::to_string(kReplicationMax);
  }
  return {};
}

// Of two members of one name, one takes over from the other.
bool hands_over(const pb::TopologyMember& a, const pb::TopologyMember& b) {
  return (a.role() == pb::LEAVING && b.role() == pb::JOINING) ||
         (a.role() == pb::JOINING && b.role() == pb::LEAVING);
}

std::string members_error(const pb::TopologyBody& body) {
  std::multimap<std::string_view, const pb::TopologyMember*> names;
  NodeId previous;
  bool has_voter = false;
  for (const pb::TopologyMember& member : body.members()) {
    const NodeId id{member.id()};
    if (!id) return label(member) + " has no id";
    if (id == previous) return label(member) + " is named twice";
    if (id < previous) return label(member) + " is out of order; members are ordered by id";
    if (member.name().empty()) return label(member) + " has no name";
    if (member.name().size() > kNameBytesMax) {
      return label(member) + " has a name of more than " + std::to_string(kNameBytesMax) + " bytes";
    }
    const auto [first, last] = names.equal_range(member.name());
    for (auto other = first; other != last; ++other) {
      if (hands_over(*other->second, member)) continue;
      return label(member) + " has the name of member " + NodeId{other->second->id()}.to_string();
    }
    names.emplace(member.name(), &member);
    has_voter |= is_voter(member);
    previous = id;
  }
  if (!has_voter) return "no member has a vote, so that no epoch could follow";
  return {};
}

std::string removed_error(const Topology& topology) {
  const auto& removed = topology.body().removed();
  if (removed.size() > kRemovedMax) {
    return std::to_string(removed.size()) + " removed members; the most is " +
           std::to_string(kRemovedMax);
  }
  for (const pb::RemovedMember& member : removed) {
    if (topology.find(NodeId{member.id()}) == nullptr) continue;
    return "member " + NodeId{member.id()}.to_string() + " was removed in epoch " +
           std::to_string(member.epoch());
  }
  return {};
}

std::vector<NodeId> ids_where(const Topology& topology, bool (*holds)(const pb::TopologyMember&)) {
  std::vector<NodeId> result;
  for (const pb::TopologyMember& member : topology.body().members()) {
    if (holds(member)) result.push_back({member.id()});
  }
  return result;
}

}  // namespace

std::expected<std::shared_ptr<const Topology>, std::string> Topology::decode(
    const pb::TopologyRecord& record) {
  const uint64_t digest = XXH3_64bits(record.body().data(), record.body().size());
  if (digest != record.digest()) {
    return std::unexpected("topology digest " + NodeId{record.digest()}.to_string() +
                           " does not match its body, whose digest is " +
                           NodeId{digest}.to_string());
  }
  std::shared_ptr<Topology> topology(new Topology);
  if (!topology->body_.ParseFromString(record.body())) {
    return std::unexpected("topology body of " + std::to_string(record.body().size()) +
                           " bytes is not an encoded TopologyBody");
  }
  std::string error = parameters_error(topology->body_);
  if (error.empty()) error = members_error(topology->body_);
  if (error.empty()) error = removed_error(*topology);
  if (!error.empty()) {
    return std::unexpected("topology of epoch " + std::to_string(topology->epoch()) + ": " + error);
  }
  topology->record_ = record;
  return topology;
}

std::expected<std::shared_ptr<const Topology>, std::string> Topology::seal(
    const pb::TopologyBody& body) {
  pb::TopologyRecord record;
  if (!body.SerializeToString(record.mutable_body())) {
    return std::unexpected("topology of epoch " + std::to_string(body.epoch()) +
                           " is too large to be encoded");
  }
  record.set_digest(XXH3_64bits(record.body().data(), record.body().size()));
  return decode(record);
}

const pb::TopologyMember* Topology::find(NodeId id) const {
  const auto& members = body_.members();
  const auto found = std::lower_bound(
      members.begin(), members.end(), id,
      [](const pb::TopologyMember& member, NodeId wanted) { return member.id() < wanted.value; });
  return found != members.end() && found->id() == id.value ? &*found : nullptr;
}

const pb::TopologyMember* Topology::find(std::string_view name) const {
  const auto& members = body_.members();
  const pb::TopologyMember* found = nullptr;
  for (const pb::TopologyMember& member : members) {
    if (member.name() == name && (found == nullptr || found->role() == pb::LEAVING))
      found = &member;
  }
  return found;
}

const pb::RemovedMember* Topology::find_removed(NodeId id) const {
  const auto& removed = body_.removed();
  const auto found = std::find_if(removed.begin(), removed.end(),
                                  [id](const auto& member) { return member.id() == id.value; });
  return found != removed.end() ? &*found : nullptr;
}

bool Topology::contradicts(uint64_t other_epoch, uint64_t other_digest) const {
  if (other_epoch == 0 || other_epoch > epoch()) return false;
  if (other_epoch == epoch()) return other_digest != digest();
  if (other_epoch == epoch() - 1) return other_digest != body_.previous_digest();
  if (other_epoch > body_.last_ancestor()) return false;
  const uint64_t age = body_.last_ancestor() - other_epoch;
  const int count = body_.ancestors_size();
  return age < static_cast<uint64_t>(count) &&
         other_digest != body_.ancestors(count - 1 - static_cast<int>(age));
}

pb::TopologyBody Topology::next_body() const {
  pb::TopologyBody next = body_;
  next.set_epoch(body_.epoch() + 1);
  next.set_previous_digest(record_.digest());
  next.clear_forced();
  next.clear_flush_epochs();
  if (body_.last_ancestor() != epoch() - 1) next.clear_ancestors();
  next.add_ancestors(record_.digest());
  next.set_last_ancestor(epoch());
  auto& ancestors = *next.mutable_ancestors();
  ancestors.erase(ancestors.begin(), ancestors.end() - std::min(ancestors.size(), kAncestorsMax));
  return next;
}

bool may_vote(const pb::TopologyMember& member) {
  if (member.out()) return false;
  return member.role() == pb::ACTIVE || (member.role() == pb::LEAVING && !member.has_no_vote());
}

bool is_voter(const pb::TopologyMember& member) {
  return may_vote(member) && !member.standby();
}

bool is_out(const pb::TopologyMember& member) {
  return member.out() && member.role() != pb::JOINING;
}

bool is_dataless(const pb::TopologyMember& member) {
  return member.role() == pb::DATALESS;
}

bool takes_data(const pb::TopologyMember& member) {
  return member.role() != pb::LEAVING && !is_out(member) && !is_dataless(member);
}

uint32_t share_of(const pb::TopologyMember& member) {
  return takes_data(member) ? member.weight() : 0;
}

std::vector<NodeId> voters(const Topology& topology) {
  return ids_where(topology, is_voter);
}

std::vector<NodeId> electorate(const Topology& topology) {
  return ids_where(topology, may_vote);
}

bool holds_for_most_voters(const Topology& topology, const std::function<bool(NodeId)>& holds) {
  const std::vector<NodeId> all = voters(topology);
  return static_cast<size_t>(std::ranges::count_if(all, holds)) >= majority_of(all.size());
}

std::vector<NodeId> survivors(const std::vector<NodeId>& members, const Topology& after) {
  std::vector<NodeId> result;
  std::ranges::copy_if(members, std::back_inserter(result),
                       [&after](NodeId id) { return after.find(id) != nullptr; });
  return result;
}

}  // namespace torc::membership

#include "daemon/node/epochs/next_epoch.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "daemon/node/epochs/table_change.h"
#include "daemon/node/health/availability.h"
#include "daemon/node/identity/doubles.h"
#include "membership/epoch_agreement.h"
#include "placement/claim.h"
#include "placement/hash.h"
#include "placement/policy.h"

namespace torc::node {
namespace {

using placement::RingSnapshot;

SealedTopology seal(const pb::TopologyBody& body) {
  if (body.ByteSizeLong() > membership::EpochAgreement::kRecordBytesMax) {
    return std::unexpected("the topology would be too large to be agreed on");
  }
  return membership::Topology::seal(body);
}

// For an epoch in which the roles or racks of members can have changed.
SealedTopology seal_with_votes(pb::TopologyBody& body, const std::set<NodeId>& down) {
  membership::assign_votes(body, [&down](NodeId id) { return down.contains(id); });
  return seal(body);
}

// What an abort has to restore: the state before the first of several transitions in a row.
void remember(const ClusterView& view, const pb::TopologyBody& body, pb::Transition& transition) {
  const pb::Transition& last = view.transition();
  transition.set_replication_before(last.id() != 0
                                        ? last.replication_before()
                                        : view.topology().body().parameters().replication());
  *transition.mutable_before() = last.before();
  for (const pb::TopologyMember& member : body.members()) {
    const pb::TopologyMember* const was = view.topology().find(NodeId{member.id()});
    if (was == nullptr || (was->weight() == member.weight() && was->rack() == member.rack())) {
      continue;
    }
    pb::Transition::Attributes& attributes = *transition.add_before();
    attributes.set_member(was->id());
    attributes.set_weight(was->weight());
    attributes.set_rack(was->rack());
  }
}

// Joining members that own something by now are active. A newcomer does so once its first partition
// is settled, and a member that comes back if it has not yet given up its last.
void promote_owners(const ClusterView& view, pb::TopologyBody& body) {
  const auto owned = view.owned_counts();
  for (pb::TopologyMember& member : *body.mutable_members()) {
    const bool owns = owned.contains(NodeId{member.id()});
    if (member.role() == pb::JOINING && owns) activate(member);
  }
}

// A joining member that is replaced or removed is dead, and so is a member whose heir has become
// active. With its vote the live voters may be no majority.
void withhold_vote(const ClusterView& view, pb::TopologyBody& body) {
  for (pb::TopologyMember& member : *body.mutable_members()) {
    if (member.role() != pb::LEAVING) continue;
    const auto succeeds = [&member](const pb::TopologyMember& other) {
      return other.role() == pb::ACTIVE && are_doubles(member, other);
    };
    if (view.topology().find(NodeId{member.id()})->role() == pb::JOINING ||
        std::ranges::any_of(body.members(), succeeds)) {
      member.set_has_no_vote(true);
    }
  }
}

void note_addresses(const EpochChange& change, pb::TopologyBody& body) {
  for (pb::TopologyMember& member : *body.mutable_members()) {
    const auto moved = change.moved.find({member.id()});
    if (moved == change.moved.end()) continue;
    member.set_peer(moved->second.peer.to_bytes());
    member.set_client(moved->second.client.to_bytes());
  }
}

// Members without data are in no table, so they come and go while a transition runs on.
std::optional<pb::TopologyBody> change_only_dataless(const ClusterView& view,
                                                     const EpochChange& change) {
  if (change.steps.force || change.steps.rebalance || change.steps.replication) return std::nullopt;
  pb::TopologyBody body = view.topology().next_body();
  if (!apply_change(view.topology(), change, body).empty() ||
      !differ_only_in_dataless(view.topology().body(), body))
    return std::nullopt;
  note_addresses(change, body);
  return body;
}

SealedTopology change_members(const ClusterView& view, const EpochChange& change) {
  if (const auto body = change_only_dataless(view, change)) return seal(*body);
  if (view.transition_id() != 0 && !may_interrupt(change)) return std::unexpected(kBusyWords);
  if (is_force_needless(view, change.steps)) {
    return std::unexpected(
        "a majority of the members would remain, and of the owners of each partition; "
        "remove without force");
  }
  pb::TopologyBody body = view.topology().next_body();
  body.clear_transition();
  promote_owners(view, body);
  note_addresses(change, body);
  if (std::string wrong = apply_change(view.topology(), change, body); !wrong.empty()) {
    return std::unexpected(std::move(wrong));
  }
  if (change.steering) promote_owners(view, body);
  withhold_vote(view, body);
  rename_doubles(body);
  // A replacement keeps the table. Anything else begins from the owners of this moment, or data
  // would move for the sake of a plan that is given up.
  const bool keeps_target = view.transition_id() == 0 ||
                            (change.steps.empty() && change.joins.empty() && !change.steering);
  const RingSnapshot previous = keeps_target ? view.ring() : present_table(view, body);
  const auto target = claim(&previous, body);
  if (!target) return std::unexpected(target.error());

  TableChange table(view, body, *target);
  if (change.steps.rebalance && change.steps.size() == 1 && !table.moves_data()) {
    return std::unexpected("nothing is to be moved: every member has its share");
  }
  if (!table.moves_data()) {
    body.set_ring(table.target().encode());
    finish_roles(body);
    return seal_with_votes(body, change.down);
  }
  pb::Transition transition;
  transition.set_id(body.epoch());
  transition.set_target(table.target().encode());
  transition.set_settled(table.settled().bytes());
  remember(view, body, transition);
  body.set_ring(table.source().encode());
  body.set_transition(transition.SerializeAsString());
  return seal_with_votes(body, change.down);
}

// The new owners of these partitions take over; with the last ones the transition ends.
SealedTopology settle(const ClusterView& view, const EpochChange& change) {
  PartitionSet settled = view.settled();
  settled.insert(change.copied);
  if (settled == view.settled()) return std::unexpected("nothing new is to be settled");
  pb::TopologyBody body = view.topology().next_body();
  const RingSnapshot target = stamped(view.ring(), [&](uint32_t p) {
    return settled.contains(p) && !view.is_settled(p) ? body.epoch() : view.changed_at(p);
  });
  if (settled.size() == view.partitions()) {
    body.set_ring(target.encode());
    body.clear_transition();
    finish_roles(body);
    return seal_with_votes(body, change.down);
  }
  pb::Transition transition = view.transition();
  transition.set_target(target.encode());
  transition.set_settled(settled.bytes());
  body.set_transition(transition.SerializeAsString());
  return seal(body);
}

// The members that had weight before a change may be gone by its abort. If too few are left for all
// copies, the next change would drop some. So owners of weight 0 then keep their weight, or get 1.
void keep_places(const ClusterView& view, pb::TopologyBody& body) {
  const auto has_weight = [](const pb::TopologyMember& member) {
    return membership::share_of(member) > 0;
  };
  if (std::ranges::count_if(body.members(), has_weight) >= body.parameters().replication()) return;
  const auto owned = view.owned_counts();
  for (pb::TopologyMember& member : *body.mutable_members()) {
    const NodeId id{member.id()};
    if (!has_weight(member) && owned.contains(id))
      member.set_weight(std::max(view.topology().find(id)->weight(), 1U));
  }
}

// What has not moved stays where it is. A joining member that owns nothing by now is dropped, a
// leaving one that still owns something is active again, and what the change altered is restored.
// Only members that own nothing are out afterwards.
SealedTopology abort(const ClusterView& view, const std::set<NodeId>& down) {
  pb::TopologyBody body = view.topology().next_body();
  const auto owned = view.owned_counts();
  std::vector<NodeId> gone;
  for (pb::TopologyMember& member : *body.mutable_members()) {
    const bool owns = owned.contains(NodeId{member.id()});
    if (owns) member.clear_out();
    if (member.role() == pb::ACTIVE || membership::is_dataless(member)) continue;
    const bool stays_out = member.out() && member.role() == pb::JOINING;
    if (!owns && !stays_out) gone.push_back({member.id()});
    if (member.role() == pb::JOINING) member.set_role(pb::ACTIVE);
  }
  for (const NodeId id : gone) erase_member(body, id);
  rename_doubles(body, down);  // while the roles tell who came later
  for (pb::TopologyMember& member : *body.mutable_members()) {
    if (!membership::is_dataless(member)) member.set_role(pb::ACTIVE);
    member.clear_has_no_vote();
  }
  for (const pb::Transition::Attributes& before : view.transition().before()) {
    const auto member =
        std::ranges::find(*body.mutable_members(), before.member(), &pb::TopologyMember::id);
    if (member == body.mutable_members()->end()) continue;
    member->set_weight(before.weight());
    member->set_rack(before.rack());
  }
  body.mutable_parameters()->set_replication(view.transition().replication_before());
  keep_places(view, body);
  body.set_ring(present_table(view, body).encode());
  body.clear_transition();
  return seal_with_votes(body, down);
}

// The table stays as it is, and a transition runs on.
SealedTopology move_votes(const ClusterView& view, const EpochChange& change) {
  pb::TopologyBody body = view.topology().next_body();
  if (std::string wrong = apply_change(view.topology(), change, body); !wrong.empty())
    return std::unexpected(std::move(wrong));
  return seal(body);
}

SealedTopology set_policy(const ClusterView& view, const EpochChange::Policy& policy) {
  pb::TopologyBody body = view.topology().next_body();
  if (policy.out_after_ms) body.mutable_parameters()->set_out_after_ms(*policy.out_after_ms);
  if (policy.hold_until_ms) body.mutable_parameters()->set_hold_until_ms(*policy.hold_until_ms);
  return seal(body);
}

void set_limit(pb::TopologyBody& body, const pb::DatabaseLimit& limit) {
  auto& limits = *body.mutable_limits();
  const auto old = std::ranges::find(limits, limit.database(), &pb::DatabaseLimit::database);
  if (old != limits.end()) limits.erase(old);
  if (limit.max_bytes() != 0) *limits.Add() = limit;
}

SealedTopology flush_databases(const ClusterView& view, const EpochChange::Flush& flush) {
  if (flush.epoch != view.epoch()) return std::unexpected("the topology has moved on");
  pb::TopologyBody body = view.topology().next_body();
  body.set_flush_epochs(view.topology().body().flush_epochs() + 1);
  body.clear_flushes();
  for (storage::Database database = 0; database < storage::kDatabases; ++database)
    body.add_flushes((flush.databases >> database & 1) != 0 ? body.epoch()
                                                            : view.flushes()[database]);
  if (flush.event_classes) body.set_event_classes(*flush.event_classes);
  for (const pb::DatabaseLimit& limit : flush.limits) set_limit(body, limit);
  auto& ids = *body.mutable_flush_ids();
  if (ids.size() >= EpochChange::Flush::kIdsMax) ids.erase(ids.begin());
  ids.Add(flush.id);
  return seal(body);
}

SealedTopology finalize(const ClusterView& view, const EpochChange::Finalization& finalization) {
  if (finalization.layout_epoch != view.layout_epoch())
    return std::unexpected(
        "the topology has changed meanwhile, but the stores are marked and cannot go back; run "
        "torc upgrade finalize again");
  pb::TopologyBody body = view.topology().next_body();
  body.set_version(finalization.version);
  return seal(body);
}

}  // namespace

bool is_force_needless(const ClusterView& view, const ChangeSteps& steps) {
  if (!steps.force) return false;
  const std::set<NodeId> gone = lost_members(view.topology().body(), steps.removes);
  const auto stays = [&](NodeId member) { return !gone.contains(member); };
  return membership::holds_for_most_voters(view.topology(), stays) &&
         availability_of(view, stays).unavailable == 0;
}

bool differ_only_in_dataless(const pb::TopologyBody& one, const pb::TopologyBody& other) {
  const auto members = [](const pb::TopologyBody& body, bool is_dataless) {
    std::vector<std::string> encoded;
    for (pb::TopologyMember member : body.members()) {
      member.clear_peer();
      member.clear_client();
      if (membership::is_dataless(member) == is_dataless)
        encoded.push_back(member.SerializeAsString());
    }
    return encoded;
  };
  return members(one, true) != members(other, true) &&
         members(one, false) == members(other, false) && one.ring() == other.ring();
}

bool may_interrupt(const EpochChange& change) {
  return change.steps.empty() || !change.steps.removes.empty();
}

pb::TopologyBody first_body(const NewCluster& cluster) {
  pb::TopologyBody body;
  body.set_cluster_id(cluster.cluster_id);
  body.set_epoch(1);
  if (cluster.version > kOldestVersion) body.set_version(cluster.version);
  pb::TopologyParameters& parameters = *body.mutable_parameters();
  parameters.set_replication(cluster.replication);
  parameters.set_partitions(cluster.partitions);
  parameters.set_hash_seed(cluster.hash_seed);
  parameters.set_policy(cluster.policy);
  parameters.set_policy_version(placement::version_of(cluster.policy));
  parameters.set_request_timeout_ms_max(kRequestTimeoutMsMax);
  parameters.set_out_after_ms(cluster.out_after_ms);
  for (const pb::TopologyMember& founder : cluster.founders) {
    pb::TopologyMember& member = *body.add_members();
    member = founder;
    member.set_role(pb::ACTIVE);
  }
  std::ranges::sort(*body.mutable_members(), {}, &pb::TopologyMember::id);
  return body;
}

SealedTopology first_epoch(pb::TopologyBody body) {
  // The claim policy relies on what sealing checks.
  if (auto sealed = membership::Topology::seal(body); !sealed) return sealed;
  const auto ring = claim(nullptr, body);
  if (!ring) return std::unexpected(ring.error());
  body.set_ring(ring->encode());
  return seal_with_votes(body, {});
}

SealedTopology next_epoch(const ClusterView& view, const EpochChange& change) {
  if (change.flush) return flush_databases(view, *change.flush);
  if (change.finalization) return finalize(view, *change.finalization);
  if (change.policy) return set_policy(view, *change.policy);
  if (change.migration) {
    pb::TopologyBody body = view.topology().next_body();
    body.mutable_parameters()->set_migration_rate(change.migration->rate);
    body.mutable_parameters()->set_migration_paused(change.migration->paused);
    return seal(body);
  }
  if (change.steering && change.steering->kind == EpochChange::Steering::Kind::kVote)
    return move_votes(view, change);
  if (change.transition == 0) return change_members(view, change);
  if (change.transition != view.transition_id()) {
    return std::unexpected("the transition of epoch " + std::to_string(change.transition) +
                           " has ended");
  }
  return change.abort ? abort(view, change.down) : settle(view, change);
}

uint64_t plan_digest(const ClusterView& view) {
  const pb::TopologyBody& body = view.topology().body();
  pb::TopologyParameters parameters = body.parameters();
  parameters.clear_migration_rate();  // how fast data moves is no matter of the plan
  parameters.clear_migration_paused();
  parameters.clear_out_after_ms();
  parameters.clear_hold_until_ms();
  std::string bytes = parameters.SerializeAsString();
  for (pb::TopologyMember member : body.members()) {
    if (membership::is_dataless(member)) continue;
    member.clear_standby();  // that depends on who runs
    const std::string encoded = member.SerializeAsString();
    bytes += std::to_string(encoded.size()) + ":" + encoded;
  }
  bytes += NodeId{view.ring().placement_digest()}.to_string();
  return placement::hash_bytes(bytes);
}

uint64_t plan_pin(const ClusterView& before, const ClusterView& after) {
  if (before.transition_id() == 0 || after.topology().body().forced()) return plan_digest(after);
  return placement::hash_bytes("transition " + std::to_string(before.transition_id()));
}

std::vector<placement::RingMember> claimants_of(const pb::TopologyBody& body) {
  std::vector<placement::RingMember> members;
  for (const pb::TopologyMember& member : body.members()) {
    if (member.role() == pb::LEAVING || membership::is_dataless(member)) continue;
    members.push_back({member.name(), membership::share_of(member), member.rack()});
  }
  return members;
}

std::expected<placement::RingSnapshot, std::string> claim(const placement::RingSnapshot* previous,
                                                          const pb::TopologyBody& body) {
  placement::ClaimParameters parameters;
  parameters.policy = body.parameters().policy();
  parameters.partitions = body.parameters().partitions();
  parameters.replication = body.parameters().replication();
  parameters.epoch = body.epoch();
  parameters.version = body.parameters().policy_version();
  return placement::next_table(previous, claimants_of(body), parameters);
}

}  // namespace torc::node

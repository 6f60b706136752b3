#include "daemon/node/health/service_watch.h"

#include <algorithm>
#include <utility>

#include "daemon/node/identity/doubles.h"
#include "daemon/node/identity/spare_copies.h"

namespace torc::node {

void ServiceWatch::on_gossip(const pb::Envelope& message) {
  const NodeId member{message.from()};
  if (cluster_.named_in_topology(member) == nullptr) return;
  const bool is_datagram = message.wall_ms() != 0;
  take_refusals(message, refusals_[member]);
  if (is_datagram) {
    detours_.erase(member);
  } else if (Detours& detours = detours_[member]; runtime_.now.at - detours.last_at >= kInterval) {
    detours = {detours.count + 1, runtime_.now.at};
  }
}

void ServiceWatch::on_damage(NodeId member, const std::string& partitions) {
  if (cluster_.named_in_topology(member) == nullptr) return;
  refusals_[member].reads =
      partitions.empty() ? PartitionSet() : PartitionSet(partitions, cluster_.view->partitions());
}

bool ServiceWatch::on_doubt(NodeId member, bool is_doubtful) {
  if (is_doubtful == health_.doubtful_members.contains(member)) return false;
  if (!is_doubtful) {
    health_.doubtful_members.erase(member);
  } else if (cluster_.named_in_topology(member) != nullptr) {
    health_.doubtful_members.insert(member);
    doubted_at_ = runtime_.now.at;
  } else {
    return false;
  }
  look();
  return true;
}

void ServiceWatch::look() {
  runtime_.now.at < rests_until_ ? look_again_at(rests_until_) : look_now();
}

void ServiceWatch::look_again_at(Instant time) {
  runtime_.deadlines.cancel(std::exchange(again_, 0));
  if (time != kNever) again_ = runtime_.deadlines.set(time, *this, kAgain);
}

void ServiceWatch::look_now() {
  if (const int members = cluster_.view->topology().body().members_size(); members > kFewMembers)
    rests_until_ = runtime_.now.at + std::min(kRestPerMember * members, kInterval);
  std::erase_if(refusals_, [this](const auto& told) {
    return cluster_.named_in_topology(told.first) == nullptr;
  });
  std::erase_if(health_.doubtful_members,
                [this](NodeId id) { return cluster_.named_in_topology(id) == nullptr; });
  std::map<NodeId, Refusals>& refusals = health_.refusals = refusals_;
  for (const NodeId member : health_.doubtful_members)
    refusals[member].reads = all_partitions(*cluster_.view);
  refusals[cluster_.self] = refusals_of(cluster_, time_, disk_);
  note_unreliable(cluster_, health_, refusals);
  const std::set<NodeId> dead = probably_dead(cluster_);
  Instant again_at = kNever;
  const auto runs = [&](NodeId member) {
    if (silent_ticks_ >= kSilentTicks && member != cluster_.self) return false;
    if (!cluster_.is_live(member) || health_.without_streams.contains(member)) return false;
    if (!dead.contains(member)) return true;
    const Instant refuted_by = cluster_.heard_of(member)->since + kRefutation;
    if (runtime_.now.at >= refuted_by) return false;
    again_at = std::min(again_at, refuted_by);
    return true;
  };
  Availability found = availability_of(*cluster_.view, runs, refusals);
  look_again_at(again_at);
  found.note_streams(cluster_, health_);
  runtime_.metrics.partitions = found.partitions;
  runtime_.metrics.partitions_unavailable = found.unavailable;
  runtime_.metrics.partitions_full = found.full;
  runtime_.metrics.partitions_without_time = found.without_time;
  runtime_.metrics.copies_missing = found.copies_missing;
  runtime_.metrics.failures_survived = found.failures_survived;
  // The members no longer answer its gossip, so it cannot tell who is down.
  runtime_.metrics.service = cluster_.dismissal != nullptr ? kDismissedWords : found.to_string();
  runtime_.metrics.conditions =
      cluster_.dismissal != nullptr ? ConditionBits() : found.conditions(*cluster_.view);
  runtime_.conditions.set(Symptom::kDiskHangs, disk_.pace == DiskPace::kStuck);
  runtime_.conditions.set(Symptom::kSlowWrites, disk_.pace == DiskPace::kSlow);
  show_service(found);
  show_stray();
}

void ServiceWatch::show_service(const Availability& found) {
  if (found.copies_missing == 0 && found.is_whole()) {
    missing_since_.reset();
  } else if (!missing_since_) {
    missing_since_ = runtime_.now.at;
  }
  const auto symptoms = {Symptom::kDismissed, Symptom::kNoQuorum, Symptom::kOwnerDown,
                         Symptom::kOwnerUnreadable};
  Conditions& conditions = runtime_.conditions;
  if (!missing_since_ || runtime_.now.at - *missing_since_ < kPatience)
    return conditions.set_one_of(symptoms, std::nullopt);
  // Each start is in doubt for a moment. That must not look like a damaged disk.
  const bool is_raised =
      std::ranges::any_of(symptoms, [&](Symptom one) { return conditions.holds(one); });
  if (is_raised && runtime_.now.at - doubted_at_ < kInterval) return;
  // A graver symptom takes over, but the member is still down.
  if (!found.serves_all() && found.has_member_down()) conditions.supersede(Symptom::kOwnerDown);
  const Symptom symptom = cluster_.dismissal != nullptr ? Symptom::kDismissed
                          : !found.serves_all()         ? Symptom::kNoQuorum
                          : found.has_member_down()     ? Symptom::kOwnerDown
                                                        : Symptom::kOwnerUnreadable;
  conditions.set_one_of(symptoms, symptom, {.detail = runtime_.metrics.service});
}

void ServiceWatch::show_stray() {
  runtime_.conditions.set(Symptom::kStray, health_.is_stray());
}

void ServiceWatch::show_returned() {
  const auto& members = cluster_.view->topology().body().members();
  std::string name;
  for (const pb::TopologyMember& member : members) {
    if (member.role() != pb::LEAVING) continue;
    const auto is_dead_heir = [&](const pb::TopologyMember& other) {
      return other.role() != pb::LEAVING && are_doubles(member, other) &&
             !cluster_.is_live({other.id()});
    };
    if (cluster_.liveness_of({member.id()}) == membership::Liveness::kAlive &&
        std::ranges::any_of(members, is_dead_heir)) {
      name = member.name();
    }
  }
  returned_for_ = name.empty() ? Duration() : returned_for_ + kInterval;
  runtime_.conditions.set(Symptom::kReplacedMemberReturned, returned_for_ > kPatience,
                          {.names = {name}});
}

void ServiceWatch::show_shared_address() {
  const pb::TopologyMember* const self = cluster_.named_in_topology(cluster_.self);
  Facts shared;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (id == cluster_.self || (self != nullptr && are_doubles(*self, member))) continue;
    // Either of the two may be the one that listens there.
    const auto say = [&](const char* kind, const Address& address) {
      shared = {.names = {member.name()},
                .detail = address.to_string() + " as their " + kind + " address"};
      if (!cluster_.is_live(id))
        shared.detail += ", unless " + member.name() + " has stopped or moved";
    };
    if (!is_for_own_machine(runtime_.config.client, runtime_.config.peer) && cluster_.is_live(id) &&
        cluster_.client_address_of(id) == runtime_.config.client) {
      say("client", runtime_.config.client);
    }
    // No answer reaches it then, so it stays in doubt.
    if (disk_.is_doubtful && cluster_.address_of(id) == runtime_.config.peer)
      say("peer", runtime_.config.peer);
  }
  shared_for_ = shared.names.empty() ? Duration() : shared_for_ + kInterval;
  runtime_.conditions.set(Symptom::kSameAddress, shared_for_ > kPatience, std::move(shared));
}

void ServiceWatch::show_lost_datagrams() {
  std::erase_if(detours_, [this](const auto& of) { return !cluster_.is_live(of.first); });
  std::vector<std::string> names;
  const char* cause = "is UDP blocked on the peer port, or the clock there before 1970?";
  for (const auto& [member, detours] : detours_) {
    if (detours.count < kDetoursMax) continue;
    names.push_back(cluster_.name_of(member));
    if (cluster_.address_of(member).is_v4() != runtime_.config.peer.is_v4())
      cause = "the peer addresses mix IPv4 and IPv6; use one of them for all members";
  }
  runtime_.conditions.set_names(Symptom::kNoDatagrams, std::move(names), cause);
}

void ServiceWatch::on_heir(NodeId member) {
  if (cluster_.named_in_topology(member) == nullptr) return;
  // The request comes from a copy of its directory.
  if (cluster_.liveness_of(member) == membership::Liveness::kAlive) return;
  heirs_.try_emplace(member, runtime_.now.at, runtime_.now.at).first->second.last_at =
      runtime_.now.at;
}

void ServiceWatch::show_heirs() {
  // An heir asks one member after the other.
  const Duration round = kJoinInterval * cluster_.view->topology().body().members_size();
  std::erase_if(heirs_, [&](const auto& heir) {
    return runtime_.now.at - heir.second.last_at > std::max(kPatience, 2 * round) ||
           cluster_.named_in_topology(heir.first) == nullptr;
  });
  std::vector<std::string> names;
  for (const auto& [member, heir] : heirs_) {
    if (heir.last_at - heir.first_at > 2 * kPatience) names.push_back(cluster_.name_of(member));
  }
  const bool is_pair = !heirs_.empty() &&
                       is_one_of_two_voters(*cluster_.view, heirs_.begin()->first) &&
                       has_spare_copies(*cluster_.view, heirs_.begin()->first);
  const char* const advice =
      disk_.has_lost_writes || disk_.is_damaged
          ? "This daemon has lost data, too: repair that store before you accept a loss or "
            "remove a member (docs/OPERATIONS.md)"
      : is_pair ? "One member cannot admit it: stop it, torc remove --force it, and let it join "
                  "with an empty directory; keep the old one"
                : "See torc status there";
  runtime_.conditions.set_names(Symptom::kHeirsWait, std::move(names), advice);
}

void ServiceWatch::on_foreign_call(const Address& caller) {
  foreign_at_ = runtime_.now.at;
  if (!runtime_.conditions.holds(Symptom::kForeignCalls)) {
    is_called_from_start_ = foreign_at_ - started_at_ < kStartMax;
    runtime_.env.log(LogLevel::kWarning, caller.to_string() + " calls for another cluster");
  }
  health_.is_called_by_others = true;
  runtime_.conditions.raise(Symptom::kForeignCalls);
  show_stray();
}

void ServiceWatch::on_foreign_peer(const Address& peer) {
  // The seeds of a cluster that has shrunk may be in other use by now.
  const bool is_founder =
      cluster_.view->has_one_member() && cluster_.view->topology().body().removed().empty();
  if (!is_founder || std::ranges::count(runtime_.config.join, peer) == 0) return;
  if (std::exchange(health_.has_foreign_seed, true)) return;
  runtime_.conditions.raise(Symptom::kForeignSeed, {.detail = peer.to_string()});
  show_stray();
}

void ServiceWatch::on_deadline(uint64_t cookie) {
  if (cookie == kAgain) {
    again_ = 0;
    return look();
  }
  if (silent_ticks_) ++*silent_ticks_;
  look();
  show_returned();
  show_heirs();
  show_shared_address();
  show_lost_datagrams();
  if (runtime_.now.at - foreign_at_ > kForeignMax)
    runtime_.conditions.clear(Symptom::kForeignCalls);
  health_.is_called_by_others = runtime_.conditions.holds(Symptom::kForeignCalls);
  show_stray();
  runtime_.deadlines.set(runtime_.now.at + kInterval, *this, kTick);
}

}  // namespace torc::node

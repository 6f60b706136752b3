#include "daemon/node/health/service_watch.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/text.h"
#include "daemon/node/identity/doubles.h"
#include "daemon/node/identity/spare_copies.h"

namespace torc::node {
namespace {

const char* alarm_of(DiskPace pace) {
  switch (pace) {
    case DiskPace::kSound:
      break;
    case DiskPace::kSlow:
      return "the disk takes over half a second for a write: writes can time out";
    case DiskPace::kStuck:
      return "the disk takes no writes or reads, or only after seconds: requests through this "
             "daemon can fail";
  }
  return "";
}

}  // namespace

void ServiceWatch::on_gossip(const pb::Envelope& message) {
  const NodeId member{message.from()};
  if (cluster_.named_in_topology(member) == nullptr) return;
  const bool is_datagram = message.wall_ms() != 0;
  if (is_datagram || message.has_is_time_ahead()) take_refusals(message, refusals_[member]);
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
    if (!cluster_.is_live(member) || health_.without_streams.contains(member)) return false;
    if (!dead.contains(member)) return true;
    const Instant refuted_by = cluster_.heard_of(member)->since + kRefutation;
    if (runtime_.now.at >= refuted_by) return false;
    again_at = std::min(again_at, refuted_by);
    return true;
  };
  Availability found = availability_of(*cluster_.view, runs, refusals);
  runtime_.deadlines.cancel(std::exchange(again_, 0));
  if (again_at != kNever) again_ = runtime_.deadlines.set(again_at, *this, kAgain);
  found.note_streams(cluster_, health_);
  runtime_.metrics.partitions = found.partitions;
  runtime_.metrics.partitions_unavailable = found.unavailable;
  runtime_.metrics.partitions_full = found.full;
  runtime_.metrics.partitions_without_time = found.without_time;
  runtime_.metrics.copies_missing = found.copies_missing;
  runtime_.metrics.failures_survived = found.failures_survived;
  // The members no longer answer its gossip, so it cannot tell who is down.
  runtime_.metrics.service = cluster_.dismissal != nullptr ? kDismissedWords : found.to_string();

  if (found.copies_missing == 0 && found.is_whole()) {
    missing_since_.reset();
  } else if (!missing_since_) {
    missing_since_ = runtime_.now.at;
  }
  runtime_.restate(pace_, alarm_of(disk_.pace));
  const bool is_lasting = missing_since_ && runtime_.now.at - *missing_since_ >= kPatience;
  // Each start is in doubt for a moment. That must not look like a damaged disk.
  if (is_lasting && !raised_.empty() && runtime_.now.at - doubted_at_ < kInterval) return;
  runtime_.restate(raised_, is_lasting ? runtime_.metrics.service : std::string());
}

void ServiceWatch::show_returned() {
  const auto& members = cluster_.view->topology().body().members();
  std::string words;
  for (const pb::TopologyMember& member : members) {
    if (member.role() != pb::LEAVING) continue;
    const auto is_dead_heir = [&](const pb::TopologyMember& other) {
      return other.role() != pb::LEAVING && are_doubles(member, other) &&
             !cluster_.is_live({other.id()});
    };
    if (cluster_.liveness_of({member.id()}) == membership::Liveness::kAlive &&
        std::ranges::any_of(members, is_dead_heir)) {
      words = member.name() +
              " runs again, and the daemon that was to take its place is down: first torc "
              "accept-loss, if another alarm offers it; then torc abort";
    }
  }
  returned_for_ = words.empty() ? Duration() : returned_for_ + kInterval;
  runtime_.restate(returned_, returned_for_ > kPatience ? words : std::string());
}

void ServiceWatch::show_shared_address() {
  const pb::TopologyMember* const self = cluster_.named_in_topology(cluster_.self);
  std::string words;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (id == cluster_.self || (self != nullptr && are_doubles(*self, member))) continue;
    // Either of the two may be the one that listens there.
    const auto say = [&](const char* kind, const Address& address) {
      words = "this daemon and " + member.name() + " both advertise " + address.to_string() +
              " as their " + kind + " address";
      if (!cluster_.is_live(id)) words += ", unless " + member.name() + " has stopped or moved";
    };
    if (!is_for_own_machine(runtime_.config.client, runtime_.config.peer) && cluster_.is_live(id) &&
        cluster_.client_address_of(id) == runtime_.config.client) {
      say("client", runtime_.config.client);
    }
    // No answer reaches it then, so it stays in doubt.
    if (disk_.is_doubtful && cluster_.address_of(id) == runtime_.config.peer)
      say("peer", runtime_.config.peer);
  }
  shared_for_ = words.empty() ? Duration() : shared_for_ + kInterval;
  runtime_.restate(shared_, shared_for_ > kPatience ? words : std::string());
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
  runtime_.restate(
      lost_datagrams_,
      names.empty() ? "" : "no datagrams arrive from " + list_of(std::move(names)) + ": " + cause);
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
          ? ". This daemon has lost data, too: repair that store before you accept a loss or "
            "remove a member (docs/OPERATIONS.md)"
      : is_pair ? ". One member cannot admit it: stop it, torc remove --force it, and let it join "
                  "with an empty directory; keep the old one"
                : ". See torc status there";
  runtime_.restate(waiting_heirs_,
                   names.empty()
                       ? ""
                       : "the daemon runs, has set its store aside, and waits for a copy: " +
                             list_of(std::move(names)) + advice);
}

void ServiceWatch::on_foreign_call(const Address& caller) {
  foreign_at_ = runtime_.now.at;
  if (foreign_.empty()) {
    is_called_from_start_ = foreign_at_ - started_at_ < kStartMax;
    runtime_.env.log(LogLevel::kWarning, caller.to_string() + " calls for another cluster");
  }
  health_.is_called_by_others = true;
  runtime_.restate(foreign_,
                   "daemons of another cluster call this one: either it or they run on the wrong "
                   "data directory, or it has an address that one of them had");
}

void ServiceWatch::on_foreign_peer(const Address& peer) {
  // The seeds of a cluster that has shrunk may be in other use by now.
  const bool is_founder =
      cluster_.view->has_one_member() && cluster_.view->topology().body().removed().empty();
  if (!is_founder || std::ranges::count(runtime_.config.join, peer) == 0) return;
  if (std::exchange(health_.has_foreign_seed, true)) return;
  runtime_.alarm(
      "this daemon is a cluster of its own, and cannot join the one at " + peer.to_string() +
      ": start it with an empty data directory to join, or without --join to go on alone");
}

void ServiceWatch::on_deadline(uint64_t cookie) {
  if (cookie == kAgain) {
    again_ = 0;
    return look();
  }
  look();
  show_returned();
  show_heirs();
  show_shared_address();
  show_lost_datagrams();
  if (runtime_.now.at - foreign_at_ > kForeignMax) runtime_.restate(foreign_, {});
  health_.is_called_by_others = !foreign_.empty();
  runtime_.deadlines.set(runtime_.now.at + kInterval, *this, kTick);
}

}  // namespace torc::node

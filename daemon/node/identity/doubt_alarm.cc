#include "daemon/node/identity/doubt_alarm.h"

#include <utility>

#include "daemon/node/identity/doubles.h"
#include "daemon/node/identity/spare_copies.h"

namespace torc::node {
namespace {

// The names of earlier daemons in this one's place, each after a blank, if they are the only
// voters that are down, and the rest is no majority.
std::string blocking_doubles(const ClusterState& cluster) {
  const pb::TopologyMember* const self = cluster.named_in_topology(cluster.self);
  std::string names;
  size_t voters = 0;
  size_t live = 0;
  for (const pb::TopologyMember& member : cluster.view->topology().body().members()) {
    if (!membership::is_voter(member)) continue;
    ++voters;
    if (cluster.is_live({member.id()})) {
      ++live;
    } else if (self != nullptr && are_doubles(*self, member)) {
      names += " " + member.name();
    } else {
      return {};
    }
  }
  return live < membership::majority_of(voters) ? names : "";
}

// Another member that was last heard at the peer address of this daemon, or null.
const pb::TopologyMember* member_at_own_address(const Address& peer, const ClusterState& cluster) {
  const pb::TopologyMember* const self = cluster.named_in_topology(cluster.self);
  for (const pb::TopologyMember& member : cluster.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (id == cluster.self || (self != nullptr && are_doubles(*self, member))) continue;
    if (cluster.address_of(id) == peer) return &member;
  }
  return nullptr;
}

// What ends the wait. Not final: it may be worth giving up, by torc accept-loss.
struct Remedy {
  std::string words;
  bool is_final = false;
};

Remedy remedy_for_doubt(const Address& peer, const ClusterState& cluster, const HealthState& health,
                        const DoubtFindings& found) {
  if (const std::string doubles = blocking_doubles(cluster); !doubles.empty()) {
    return {"earlier daemons of its name have votes. If they are lost: torc remove" + doubles +
                " --force",
            true};
  }
  if (!health.without_streams.empty() && !found.has_moved)
    return {"it has no TCP to some of them: mend that first", true};
  if (const pb::TopologyMember* const other = member_at_own_address(peer, cluster)) {
    return {"it advertises " + peer.to_string() + ", where " + other->name() +
            " was last heard. If that one listens there, only another --advertise-peer helps. "
            "If not, start the members and name them in its --join"};
  }
  if (found.has_moved) {
    return {"its address has changed, and they must reach it at " + peer.to_string() +
            ". If theirs have, too, name all of them in its --join"};
  }
  return {"start the other members, and name them in its --join if their addresses have changed"};
}

// The other member has all the data, and only lacks a majority.
bool is_in_pair(const ClusterState& cluster, const DoubtFindings& found) {
  return is_one_of_two_voters(*cluster.view, cluster.self) &&
         has_spare_copies(*cluster.view, cluster.self,
                          [&](NodeId member) { return found.sound.contains(member); });
}

std::string remedy_without_copies(const ClusterState& cluster, const DiskState& disk) {
  if (disk.skips_damage && cluster.view->ring().replication() == 1) {
    return "to keep the rest, torc leave " + cluster.name_of(cluster.self) +
           ", once there is another member";
  }
  if (disk.skips_damage) {
    return "to keep the rest, let a daemon join; once the data has moved, this alarm says how to "
           "go on";
  }
  if (disk.is_doubtful) {
    return "if there is a newer directory, put it back (it lacks what was written to this one "
           "since the copy), or restore a backup into a new cluster";
  }
  return "torc export while it runs (if that misses keys, accept the loss and let a daemon join), "
         "or restore a backup into a new cluster";
}

Remedy remedy_for_loss(const ClusterState& cluster, const DiskState& disk,
                       const DoubtFindings& found) {
  const ClusterView& view = *cluster.view;
  const std::string name = cluster.name_of(cluster.self);
  const bool has_other_owners = has_spare_copies(view, cluster.self);
  const bool are_two = view.topology().body().members_size() == 2;
  if (found.others_are_cut && has_other_owners) {
    return {
        "the other members cannot admit an empty daemon in its place: mend the links between "
        "them",
        true};
  }
  if (found.lacks_epoch) return {"it waits until it has the newest epoch"};
  if (found.hands_over) return {"it hands its data to the other owners, and then gets a copy"};
  if (is_in_pair(cluster, found)) {
    return {"one other member cannot admit an empty daemon: stop this one, torc remove " + name +
            " --force, and let it join with an empty directory; keep this one until the data has "
            "moved and torc check passes"};
  }
  if (!has_other_owners)
    return {"no other members have all of its data: " + remedy_without_copies(cluster, disk)};
  if (found.is_damaged && !are_two && found.would_copy_wait) {
    return {std::string("it keeps its store while a copy would have to wait: ") +
            (disk.is_disk_low ? "free space on its disk" : "torc migration --resume")};
  }
  if (found.is_damaged && !are_two && view.ring().replication() == 2) {
    return {
        "it keeps its store, since the other owner of each partition is no quorum. To get a "
        "copy while all keys are served: torc replication 3. To get one while its partitions "
        "are not served: torc accept-loss " +
            name,
        true};
  }
  std::string words = "it waits until enough other owners of its data can give it a copy";
  if (disk.has_lost_writes) words += "; if there is a newer copy of this directory, run that";
  if (are_two && disk.skips_damage) words += "; that takes a third member: let a daemon join";
  return {words};
}

// Where else the data may lie that torc accept-loss gives up.
std::string warnings_of_loss(const ClusterState& cluster, const DoubtFindings& found,
                             bool waits_for_copy) {
  const ClusterView& view = *cluster.view;
  const bool has_other_owners = has_spare_copies(view, cluster.self);
  std::string words;
  if (!has_other_owners && !view.has_one_member()) {
    words +=
        " (if data has just moved here, first copy the directory of its former owner for torc "
        "salvage)";
  }
  const pb::TopologyBody& body = view.topology().body();
  for (const pb::TopologyMember& member : body.members()) {
    if (member.name() == cluster.name_of(cluster.self) || !is_heir(body, member)) continue;
    words += " (the former store of " + member.name() +
             " may hold what is lost here: first copy its lost-store for torc salvage)";
  }
  const auto is_whole = [&](NodeId member) { return !found.damaged.contains(member); };
  if (waits_for_copy && has_other_owners && !has_spare_copy(view, cluster.self, is_whole)) {
    words +=
        " (all other owners have lost data, too: keys that only this store can read may then be "
        "left in its lost-store.old, for a day)";
  }
  return words;
}

// What follows a remedy that is not final.
std::string way_out(const ClusterState& cluster, const HealthState& health,
                    const DoubtFindings& found) {
  if (!found.is_confirmed && health.is_called_by_others)
    return "; another cluster calls it: is this the right data directory?";
  const bool waits_for_copy = found.is_damaged && !found.hands_over && !is_in_pair(cluster, found);
  if (found.is_confirmed && !waits_for_copy) return {};
  return ", or: torc accept-loss " + cluster.name_of(cluster.self) +
         (found.lost.empty() ? "" : warnings_of_loss(cluster, found, waits_for_copy));
}

}  // namespace

DoubtAlarm doubt_alarm(const Address& peer, const ClusterState& cluster, const HealthState& health,
                       const DiskState& disk, const DoubtFindings& found) {
  if (cluster.dismissal != nullptr) return {Symptom::kDirectoryOfRemoved};
  if (found.is_forked) return {Symptom::kForkedOnOldDisk, {.detail = found.lost}};
  const bool has_lost = !found.lost.empty();
  if (!has_lost && found.is_confirmed)
    return {Symptom::kCatchingUp, {.names = {cluster.name_of(found.awaited_source)}}};
  if (!has_lost && found.is_contested) return {Symptom::kContested};
  Remedy remedy = has_lost ? remedy_for_loss(cluster, disk, found)
                           : remedy_for_doubt(peer, cluster, health, found);
  if (!remedy.is_final) remedy.words += way_out(cluster, health, found);
  return {has_lost ? Symptom::kLoss : Symptom::kUnconfirmed,
          {.detail = found.lost, .advice = std::move(remedy.words)}};
}

}  // namespace torc::node

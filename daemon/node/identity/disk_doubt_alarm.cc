// What DiskDoubt tells operators while the disk is not sound.
#include <functional>

#include "daemon/node/identity/disk_doubt.h"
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
const pb::TopologyMember* member_at_own_address(const Runtime& runtime,
                                                const ClusterState& cluster) {
  const pb::TopologyMember* const self = cluster.named_in_topology(cluster.self);
  for (const pb::TopologyMember& member : cluster.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (id == cluster.self || (self != nullptr && are_doubles(*self, member))) continue;
    if (cluster.address_of(id) == runtime.config.peer) return &member;
  }
  return nullptr;
}

}  // namespace

void DiskDoubt::show() {
  // Where no copy can come, the advice must be there before somebody restarts the daemon.
  const bool is_final = is_damaged() && !has_spare_copies(*cluster_.view, cluster_.self);
  const bool is_lasting = is_final || (!is_sound() && runtime_.now.at - since_ >= kAlarmAfter);
  runtime_.restate(alarm_, is_lasting ? alarm_words() : std::string());
  show_catch_up();
  if (has_its_data()) runtime_.restate(repairs_, {});
}

std::string DiskDoubt::alarm_words() const {
  if (cluster_.dismissal != nullptr) {
    return "this data directory is of a member that was removed or replaced since: the daemon "
           "waits until a majority of the present members answers, and of the new owners of each "
           "of its partitions. If these are lost, torc remove them with --force at one that is "
           "left";
  }
  if (history_.is_forked()) {
    return lost_ +
           "; its topology was decided on this old disk: stop it, and start it with an empty "
           "directory, --replace, and --join to a daemon of the other topology";
  }
  if (lost_.empty() && !is_confirmed_ && twin_.is_contested()) {
    return "this daemon serves no reads or writes while another process may run with its identity: "
           "is a data directory a copy?";
  }
  if (!lost_.empty() && others_majority() == Majority::kCut &&
      has_spare_copies(*cluster_.view, cluster_.self)) {
    return lost_ +
           "; the other members cannot admit an empty daemon in its place: mend the links between "
           "them";
  }
  const auto can_give = [this](NodeId member) {
    const auto answer = answers_.find(member);
    return answer != answers_.end() && answer->second.is_sound &&
           runtime_.now.at - answer->second.at < kFresh;
  };
  const bool are_two = cluster_.view->topology().body().members_size() == 2;
  // The other one has all the data, and only lacks a majority.
  const bool is_pair = is_one_of_two_voters(*cluster_.view, cluster_.self) &&
                       has_spare_copies(*cluster_.view, cluster_.self, can_give);
  const bool has_other_owners = has_spare_copies(*cluster_.view, cluster_.self);
  const std::string name = cluster_.name_of(cluster_.self);
  std::string words;
  if (!lost_.empty() && lacks_epoch()) {
    words = lost_ + "; it waits until it has the newest epoch";
  } else if (comparison_ != Comparison::kNone) {
    words = lost_ + "; it hands its data to the other owners, and then gets a copy";
  } else if (!lost_.empty() && is_pair) {
    words = lost_ + "; one other member cannot admit an empty daemon: stop this one, torc remove " +
            name +
            " --force, and let it join with an empty directory; keep this one until the data "
            "has moved and torc check passes";
  } else if (!lost_.empty() && !has_other_owners) {
    const std::string next = cluster_.view->ring().replication() == 1
                                 ? "torc leave " + name + ", once there is another member"
                                 : "let a daemon join; once the data has moved, this alarm says "
                                   "how to go on";
    words = lost_ + "; no other members have all of its data: " +
            (disk_.skips_damage ? "to keep the rest, " + next
             : disk_.is_doubtful
                 ? "if there is a newer directory, put it back (it lacks what was written to this "
                   "one since the copy), or restore a backup into a new cluster"
                 : "torc export while it runs (if that misses keys, accept the loss and let a "
                   "daemon join), or restore a backup into a new cluster");
  } else if (is_damaged() && !are_two && would_copy_wait()) {
    words = lost_ + "; it keeps its store while a copy would have to wait: " +
            (disk_.is_disk_low ? "free space on its disk" : "torc migration --resume");
  } else if (is_damaged() && !are_two && cluster_.view->ring().replication() == 2) {
    return lost_ +
           "; it keeps its store, since the other owner of each partition is no quorum. To get a "
           "copy while all keys are served: torc replication 3. To get one while its partitions "
           "are not served: torc accept-loss " +
           name;
  } else if (!lost_.empty()) {
    words = lost_ + "; it waits until enough other owners of its data can give it a copy";
    if (disk_.has_lost_writes) words += "; if there is a newer copy of this directory, run that";
    if (are_two && disk_.skips_damage) words += "; that takes a third member: let a daemon join";
  } else if (is_confirmed_) {
    words = "this daemon serves no reads or writes until it has caught up with " +
            cluster_.name_of(awaited_source());
  } else {
    words =
        "this daemon serves no reads or writes until a majority of the members "
        "has confirmed that its disk has not gone back in time";
    if (const std::string doubles = blocking_doubles(cluster_); !doubles.empty()) {
      return words + "; earlier daemons of its name have votes. If they are lost: torc remove" +
             doubles + " --force";
    }
    if (!health_.without_streams.empty() && !twin_.has_moved())
      return words + "; it has no TCP to some of them: mend that first";
    if (const pb::TopologyMember* const other = member_at_own_address(runtime_, cluster_)) {
      words += "; it advertises " + runtime_.config.peer.to_string() + ", where " + other->name() +
               " was last heard. If that one listens there, only another --advertise-peer helps. "
               "If not, start the members and name them in its --join";
    } else if (twin_.has_moved()) {
      words += "; its address has changed, and they must reach it at " +
               runtime_.config.peer.to_string() +
               ". If theirs have, too, name all of them in its --join";
    } else {
      words += "; start them, and name them in its --join if their addresses have changed";
    }
  }
  if (!is_confirmed_ && health_.is_called_by_others) {
    return words + "; another cluster calls it: is this the right data directory?";
  }
  const bool waits = is_damaged() && comparison_ == Comparison::kNone && !is_pair;
  if (is_confirmed_ && !waits) return words;
  words += ", or: torc accept-loss " + name;
  if (!lost_.empty() && !has_other_owners && !cluster_.view->has_one_member()) {
    words +=
        " (if data has just moved here, first copy the directory of its former owner for torc "
        "salvage)";
  }
  const pb::TopologyBody& body = cluster_.view->topology().body();
  for (const pb::TopologyMember& member : body.members()) {
    if (lost_.empty() || member.name() == name || !is_heir(body, member)) continue;
    words += " (the former store of " + member.name() +
             " may hold what is lost here: first copy its lost-store for torc salvage)";
  }
  const auto is_damaged_too = [this](NodeId member) {
    const auto asker = askers_.find(member);
    return (asker != askers_.end() && runtime_.now.at - asker->second.at < kFresh) ||
           (answers_.contains(member) && answers_.at(member).skips_damage);
  };
  if (waits && has_other_owners &&
      !has_spare_copy(*cluster_.view, cluster_.self, std::not_fn(is_damaged_too))) {
    words +=
        " (all other owners have lost data, too: keys that only this store can read may then be "
        "left in its lost-store.old, for a day)";
  }
  return words;
}

}  // namespace torc::node

#include "daemon/node/epochs/join_desk.h"

#include <algorithm>
#include <set>
#include <utility>

#include "daemon/node/base/util/text.h"
#include "daemon/node/epochs/join_check.h"
#include "daemon/node/epochs/next_epoch.h"
#include "daemon/node/health/availability.h"
#include "daemon/node/identity/doubles.h"
#include "daemon/node/identity/spare_copies.h"

namespace torc::node {
namespace {

using pb::JoinRefused;

Address address_of(const pb::TopologyMember& newcomer) {
  return Address::from_bytes(newcomer.peer());
}

// In words; empty unless a living member with another name and peer address has it.
std::string taken_client_address(const ClusterState& cluster, const pb::TopologyMember& newcomer) {
  const Address client = Address::from_bytes(newcomer.client());
  if (is_for_own_machine(client, address_of(newcomer))) return {};
  for (const pb::TopologyMember& member : cluster.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (member.name() == newcomer.name() || cluster.address_of(id) == address_of(newcomer))
      continue;
    if (!cluster.is_live(id)) continue;
    if (cluster.address_of(id) == client)
      return client.to_string() + " is the peer address of " + member.name();
    if (cluster.client_address_of(id) == client)
      return client.to_string() + " is the client address of " + member.name();
  }
  return {};
}

// It removes all members that are down.
std::string force_command(const ClusterState& cluster) {
  std::set<std::string> names;
  for (const pb::TopologyMember& member : cluster.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (cluster.view->counts(id) && !cluster.is_live(id)) names.insert(member.name());
  }
  std::string command = "torc remove";
  for (const std::string& name : names) command += " " + shell_word(name);
  return command + " --force";
}

// The newcomer has come to replace a member that has since been given up, or dropped. It is let in
// as if it had come to join. One that keeps a damaged store of that member waits for an operator.
bool is_place_vacant(const membership::Topology& topology, const pb::JoinRequest& join) {
  if (topology.find(join.member().name()) != nullptr) return false;
  if (join.member().weight() == 0 && join.former_id() != 0) return true;
  const auto& removed = topology.body().removed();
  const auto last = std::ranges::find(removed.rbegin(), removed.rend(), join.member().name(),
                                      &pb::RemovedMember::name);
  return last != removed.rend() &&
         (last->is_dropped() || (last->by_force() && join.former_id() == 0));
}

// It was told to replace the member of its name, or does so unasked. Unasked, a daemon without data
// takes no place with data.
bool takes_over(const membership::Topology& topology, const pb::JoinRequest& join) {
  const pb::TopologyMember* const holder = topology.find(join.member().name());
  if (join.replace()) return !is_place_vacant(topology, join);
  return join.may_replace() && holder != nullptr &&
         (join.member().weight() > 0 || membership::is_dataless(*holder));
}

}  // namespace

void JoinDesk::on_join(const pb::Envelope& message, const std::string& wait) {
  const pb::TopologyMember& newcomer = message.join().member();
  if (const std::string wrong = check_newcomer(newcomer); !wrong.empty()) {
    return refuse(Address::from_bytes(message.sender()), newcomer, wrong, JoinRefused::FOR_GOOD);
  }
  const Address to = address_of(newcomer);
  const NodeId id{newcomer.id()};
  const membership::Topology& topology = cluster_.view->topology();
  if (version_from(message.join().newest_version()) < cluster_.view->version()) {
    return refuse(
        to, newcomer,
        "it runs an earlier release, and the cluster's upgrade is finalized: install torc " +
            runtime_.config.version,
        JoinRefused::FOR_GOOD);
  }
  // Its directory is a member's: from before that was let in, or with a lost store. Only that
  // member can tell at once whether it still runs.
  const NodeId former{message.join().former_id()};
  const bool is_named = topology.find(id) != nullptr;
  const NodeId original = is_named ? id : former;
  if (original == cluster_.self) {
    if (disk_.is_doubtful) return;  // this one may be the copy
    return refuse(to, newcomer,
                  "'" + runtime_.config.name + "' runs at " + runtime_.config.peer.to_string() +
                      ", and this data directory is a copy of its own: start with an empty one",
                  JoinRefused::FOR_GOOD);
  }
  const bool may_run = topology.find(original) != nullptr && cluster_.is_live(original) &&
                       cluster_.address_of(original) != to;
  if (may_run && NodeId{message.from()} == id) {
    pb::Envelope passed_on = message;
    runtime_.send(cluster_.address_of(original), Channel::kStream, passed_on);
  }
  if (is_named) {
    // If it is an old copy of that member, it finds that out as any other does.
    if (!cluster_.is_elsewhere(id, to) || !cluster_.is_live(id)) return keeper_.tell(to);
    if (cluster_.liveness_of(id) != membership::Liveness::kAlive) return;
    return refuse(to, newcomer,
                  cluster_.name_of(id) +
                      " has the same node id: is this data directory a copy? "
                      "Start with an empty one",
                  JoinRefused::UNLESS_IT_PASSES);
  }
  if (is_waiting(id)) asked_at_[id] = runtime_.now.at;
  // It listens elsewhere, and is told there.
  const Address listens = Address::from_bytes(message.join().listens());
  if (const std::string owner = living_member_at(to); listens && !owner.empty()) {
    return refuse(listens, newcomer, to.to_string() + " is the address of " + owner,
                  JoinRefused::FOR_GOOD);
  }
  // No later epoch changes these reasons, so they need no check.
  if (topology.find_removed(id) != nullptr) {
    return refuse(to, newcomer,
                  removed_words("this daemon", topology.find(newcomer.name()) != nullptr),
                  JoinRefused::FOR_GOOD);
  }
  if (keeper_.forked()) return refuse(to, newcomer, kForkedWords, JoinRefused::WAIT);
  if (health_.is_stray()) {
    return refuse(to, newcomer, runtime_.config.name + " is alone, and has met another cluster",
                  JoinRefused::WAIT);
  }
  // It has left or was removed; what its daemon had to repair is with others.
  const bool replaces = takes_over(topology, message.join());
  if (replaces && topology.find(newcomer.name()) == nullptr) {
    const pb::TopologyMember* const renamed = find_renamed(topology.body(), newcomer.name());
    // A daemon that has lost its store asks to replace itself, without the option.
    const std::string how = renamed != nullptr
                                ? "--name " + renamed->name() + " to replace that member"
                            : message.join().former_id() != 0 ? "--join to be a member again"
                                                              : "without --replace to join";
    const std::string words = "no member is called '" + newcomer.name() +
                              "': start with an empty data directory and " + how;
    if (!may_have_missed(former)) return refuse(to, newcomer, words, JoinRefused::FOR_GOOD);
    return refuse(to, newcomer,
                  runtime_.config.name + " may have missed an epoch; if it has not, " + words,
                  JoinRefused::WAIT);
  }

  if (is_superseded(message.join())) {
    return refuse(to, newcomer,
                  "another daemon has taken the place of '" + newcomer.name() +
                      "' since this data directory was used: start with an empty one, and with "
                      "--replace if that daemon is lost",
                  JoinRefused::FOR_GOOD);
  }

  // Whoever does not hear its answers there would be a dead member from the first moment.
  if (message.join().cluster_id() != topology.cluster_id()) {
    return refuse(to, newcomer, {}, JoinRefused::WAIT);
  }

  // A repair must not wait for that. And that member may just have moved, or died.
  if (const std::string taken = taken_client_address(cluster_, newcomer);
      !taken.empty() && !replaces && !message.join().replace())
    return refuse(to, newcomer, taken, JoinRefused::UNLESS_IT_PASSES);

  const pb::TopologyMember* const self = topology.find(cluster_.self);
  if (membership::is_dataless(*self)) return refuse(to, newcomer, {}, JoinRefused::WAIT);
  if (!membership::may_vote(*self)) {
    return refuse(to, newcomer, runtime_.config.name + " has no vote yet", JoinRefused::WAIT);
  }
  if (!wait.empty()) return refuse(to, newcomer, wait, JoinRefused::WAIT);
  if (replaces && may_have_just_joined(newcomer.name())) {
    return refuse(to, newcomer, "it is not yet known whether '" + newcomer.name() + "' runs",
                  JoinRefused::WAIT);
  }
  if (is_waiting(id) || joins_.size() + heirs_.size() == kJoinsMax) return;
  EpochChange trial = change();
  pb::TopologyMember& admitted = (replaces ? trial.replaces : trial.joins).emplace_back(newcomer);
  // A daemon that repairs itself is on the same machine, whose setting may have been overruled.
  if (replaces && former) admitted.set_rack(topology.find(newcomer.name())->rack());
  // A request that cannot be granted must not spoil the epoch for the others.
  std::string wrong = liveness_objection(cluster_, trial);
  if (!wrong.empty()) return refuse(to, newcomer, wrong, JoinRefused::UNLESS_IT_PASSES);
  const auto next = next_epoch(*cluster_.view, trial);
  if (!next) return refuse(to, newcomer, next.error(), JoinRefused::UNLESS_IT_PASSES);
  if (replaces) wrong = copy_objection(newcomer.name());
  if (const auto after = ClusterView::build(*next); after && wrong.empty()) {
    wrong = service_lost(*cluster_.view, **after, [this](NodeId member) {
      const bool is_new = cluster_.view->topology().find(member) == nullptr;
      return is_new || cluster_.is_live(member);
    });
    // Newcomers that own something by now get a vote.
    const auto lives = [this](NodeId voter) { return cluster_.may_live(voter); };
    if (wrong.empty() && !replaces && membership::holds_for_most_voters(topology, lives) &&
        !membership::holds_for_most_voters(**next, lives)) {
      wrong = "too many of the members that are joining are down";
    }
  }
  if (!wrong.empty()) return refuse(to, newcomer, wrong, JoinRefused::WAIT);
  joins_ = std::move(trial.joins);
  heirs_ = std::move(trial.replaces);
  asked_at_[id] = runtime_.now.at;
  if (window_timer_ == 0) {
    window_timer_ = runtime_.deadlines.set(runtime_.now.at + kWindow, owner_, kWindowTimer);
  }
}

EpochChange JoinDesk::change() const {
  EpochChange change{.joins = joins_, .replaces = heirs_};
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    const EpochChange::Addresses now{cluster_.address_of(id), cluster_.client_address_of(id)};
    if (now.peer != address_of(member) || now.client != Address::from_bytes(member.client()))
      change.moved.emplace(id, now);
  }
  return change;
}

bool JoinDesk::may_have_missed(NodeId member) const {
  const membership::Topology& topology = cluster_.view->topology();
  if (member) return topology.find(member) == nullptr && topology.find_removed(member) == nullptr;
  const auto voters = membership::voters(topology);
  const auto up =
      std::ranges::count_if(voters, [this](NodeId id) { return cluster_.may_live(id); });
  return disk_.is_doubtful || 2 * up <= std::ssize(voters);
}

bool JoinDesk::is_superseded(const pb::JoinRequest& join) const {
  const membership::Topology& topology = cluster_.view->topology();
  const pb::TopologyMember* const holder = topology.find(join.member().name());
  const pb::RemovedMember* const former = topology.find_removed(NodeId{join.former_id()});
  if (holder == nullptr || former == nullptr || former->heir_of() == holder->id()) return false;
  // At the holder's address it is the holder's machine, with an old copy of its directory.
  return address_of(join.member()) != cluster_.address_of({holder->id()});
}

std::string JoinDesk::copy_objection(const std::string& name) const {
  const pb::TopologyMember* const old = cluster_.view->topology().find(name);
  const auto is_not_down = [this](NodeId member) {
    const membership::MemberInfo* const heard = cluster_.heard_of(member);
    return heard == nullptr || membership::is_live(heard->liveness);
  };
  if (has_spare_copies(*cluster_.view, NodeId{old->id()}, is_not_down)) return {};
  if (!has_spare_copies(*cluster_.view, NodeId{old->id()})) {
    return "no other members have all the data of '" + name +
           "': start it with its own directory, or give up that data with torc remove " + name +
           " --force";
  }
  return "too few of the members that store the data of '" + name +
         "' are up to give a copy of all of it. If those that are down are lost for good, give up "
         "what only they had: `" +
         force_command(cluster_) + "`";
}

bool JoinDesk::is_waiting(NodeId newcomer) const {
  const auto same_id = [&](const auto& join) { return join.id() == newcomer.value; };
  return std::ranges::any_of(joins_, same_id) || std::ranges::any_of(heirs_, same_id);
}

bool JoinDesk::may_have_just_joined(const std::string& name) const {
  const pb::TopologyMember* const holder = cluster_.view->topology().find(name);
  if (holder == nullptr || runtime_.now.at >= hears_all_at_) return false;
  return !cluster_.is_live({holder->id()}) && cluster_.may_live({holder->id()});
}

bool JoinDesk::has_silent() const {
  return std::ranges::any_of(asked_at_, [this](const auto& asked) {
    return runtime_.now.at - asked.second > kSilenceMax;
  });
}

void JoinDesk::drop_all(const std::string& reason) {
  runtime_.deadlines.cancel(std::exchange(window_timer_, 0));
  asked_at_.clear();
  for (auto* const waiting : {&joins_, &heirs_}) {
    for (const auto& join : std::exchange(*waiting, {})) {
      refuse(address_of(join), join, reason, JoinRefused::WAIT);
    }
  }
}

void JoinDesk::on_view_changed() {
  const ClusterView& view = *cluster_.view;
  for (auto* const waiting : {&joins_, &heirs_}) {
    std::erase_if(*waiting, [&](const pb::TopologyMember& join) {
      return view.topology().find(NodeId{join.id()}) != nullptr;
    });
  }
  // Some of those that wait may run the previous release. The others ask again.
  if (std::exchange(version_, view.version()) != view.version()) drop_all({});
  hears_all_at_ = runtime_.now.at + kUnheardMax;
  // Another has got the place. They ask again.
  std::erase_if(heirs_, [this](const auto& heir) { return may_have_just_joined(heir.name()); });
  std::erase_if(asked_at_, [this](const auto& asked) { return !is_waiting(asked.first); });
}

void JoinDesk::refuse(const Address& to, const pb::TopologyMember& newcomer,
                      const std::string& reason, JoinRefused::Kind kind) {
  pb::Envelope message;
  message.mutable_join_refused()->set_reason(reason);
  message.mutable_join_refused()->set_newcomer(newcomer.id());
  message.mutable_join_refused()->set_kind(kind);
  const pb::RemovedMember* const removed = cluster_.view->topology().find_removed({newcomer.id()});
  message.mutable_join_refused()->set_needs_new_id(removed != nullptr && removed->is_dropped());
  if (kind != JoinRefused::FOR_GOOD) {
    message.mutable_join_refused()->set_cluster_id(cluster_.view->topology().cluster_id());
    add_others(*message.mutable_join_refused());
    const pb::TopologyMember* const namesake = cluster_.view->topology().find(newcomer.name());
    message.mutable_join_refused()->set_is_name_in_use(namesake != nullptr &&
                                                       cluster_.liveness_of({namesake->id()}) ==
                                                           membership::Liveness::kAlive);
  }
  runtime_.send(to, Channel::kStream, message);
}

std::string JoinDesk::living_member_at(const Address& address) const {
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (cluster_.is_live(id) && cluster_.address_of(id) == address) {
      return member.name();
    }
  }
  return {};
}

// The newcomer may know no address but this daemon's, which may leave before it is let in.
void JoinDesk::add_others(pb::JoinRefused& message) const {
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    if (message.members_size() == kOthersMax) return;
    const NodeId id{member.id()};
    if (id == cluster_.self || membership::is_dataless(member) || !cluster_.is_live(id)) continue;
    message.add_members(cluster_.address_of(id).to_bytes());
  }
}

}  // namespace torc::node

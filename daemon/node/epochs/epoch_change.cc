#include "daemon/node/epochs/epoch_change.h"

#include <algorithm>
#include <set>
#include <string_view>

#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/util/text.h"
#include "daemon/node/epochs/join_check.h"
#include "placement/claim.h"

namespace torc::node {
namespace {

using membership::Liveness;

std::string called(const std::string& name) {
  return "'" + printable(name, kNameBytesMax) + "'";
}

// Applies the parts of one change in turn and stops at the first error.
class Application {
 public:
  Application(const membership::Topology& before, const EpochChange& change, pb::TopologyBody& body)
      : before_(before), change_(change), steps_(change.steps), body_(body) {}

  std::string run() {
    if (steps_.empty() && change_.joins.empty() && change_.replaces.empty() && !change_.steering) {
      return "there is nothing to change";
    }
    if (change_.steering) steer(*change_.steering);
    for (const auto& step : steps_.weights) set_weight(step);
    for (const auto& step : steps_.racks) set_rack(step);
    if (steps_.replication) set_replication(*steps_.replication);
    for (const std::string& name : steps_.leaves) remove(name);
    for (const std::string& name : steps_.removes) remove(name);
    for (const pb::TopologyMember& newcomer : change_.replaces) replace(newcomer);
    for (const pb::TopologyMember& newcomer : change_.joins) join(newcomer);
    if (error_.empty()) finish();
    return error_;
  }

 private:
  // Once there is an error, nothing more is done.
  bool fail(std::string words) {
    if (error_.empty()) error_ = std::move(words);
    return false;
  }

  // The member of this name; null, and an error, if there is none or this change has removed it.
  pb::TopologyMember* member(const std::string& name) {
    if (!error_.empty()) return nullptr;
    const auto found = std::ranges::find_if(*body_.mutable_members(), [&name](const auto& member) {
      return member.name() == name && member.role() != pb::LEAVING;
    });
    const bool is_known = found != body_.mutable_members()->end();
    const bool is_touched = touched_.contains(name);
    if (is_known && !is_touched) return &*found;
    fail(is_touched                      ? called(name) + " is named twice"
         : before_.find(name) != nullptr ? called(name) + " is leaving"
                                         : "no member is called " + called(name));
    return nullptr;
  }
  bool touch(const std::string& name, std::string_view what) {
    return touched_.insert(std::string(what) + name).second ||
           fail(called(name) + " is named twice");
  }

  void steer(const EpochChange::Steering& steering) {
    if (steering.epoch != before_.epoch())
      return static_cast<void>(fail("the topology has moved on"));
    const auto member_of = [this](NodeId id) -> pb::TopologyMember& {
      return *std::ranges::find(*body_.mutable_members(), id.value, &pb::TopologyMember::id);
    };
    if (steering.next_voter) activate(member_of(*steering.next_voter));
    for (const NodeId id : steering.members) {
      pb::TopologyMember& steered = member_of(id);
      switch (steering.kind) {
        case EpochChange::Steering::Kind::kOut:
          steered.set_role(pb::ACTIVE);
          steered.set_out(true);
          break;
        case EpochChange::Steering::Kind::kIn:
          steered.set_role(pb::JOINING);
          break;
        case EpochChange::Steering::Kind::kDrop:
          drop(steered);
          break;
        case EpochChange::Steering::Kind::kVote:
          steered.set_standby(!steered.standby());
          break;
      }
    }
  }

  void drop(pb::TopologyMember& newcomer) {
    if (newcomer.out()) return newcomer.set_role(pb::ACTIVE);  // it was on its way back
    uint64_t heir_of = 0;
    for (pb::TopologyMember& former : *body_.mutable_members()) {
      if (former.name() != newcomer.name() || former.role() != pb::LEAVING) continue;
      former.set_role(pb::ACTIVE);
      former.clear_has_no_vote();
      heir_of = former.id();
    }
    erase_member(body_, {newcomer.id()});
    body_.mutable_removed()->rbegin()->set_is_dropped(true);
    body_.mutable_removed()->rbegin()->set_heir_of(heir_of);
  }

  void set_weight(const ChangeSteps::Weight& step) {
    pb::TopologyMember* const found = member(step.name);
    if (found == nullptr || !touch(step.name, "weight ")) return;
    if (membership::is_dataless(*found)) {
      fail(called(step.name) +
           " is a member without data; to give it a share, let it leave, and start it with an "
           "empty data directory and another --weight");
    } else if (step.weight > kWeightMax) {
      fail("the weight of " + called(step.name) + " is to be " + std::to_string(step.weight) +
           "; a weight is at most " + std::to_string(kWeightMax));
    } else if (found->weight() == step.weight) {
      fail(called(step.name) + " has the weight " + std::to_string(step.weight) + " already");
    } else {
      found->set_weight(step.weight);
    }
  }

  void set_rack(const ChangeSteps::Rack& step) {
    pb::TopologyMember* const found = member(step.name);
    if (found == nullptr || !touch(step.name, "rack ")) return;
    if (std::string wrong = check_rack(step.rack); !wrong.empty()) {
      fail("the rack of " + called(step.name) + ": " + wrong);
    } else if (found->rack() == step.rack) {
      fail(called(step.name) + " is in the rack '" + step.rack + "' already");
    } else {
      found->set_rack(step.rack);
    }
  }

  void set_replication(uint32_t replication) {
    if (replication < 1 || replication > placement::kReplicationMax) {
      fail("a replication is 1 to " + std::to_string(placement::kReplicationMax) + ", not " +
           std::to_string(replication));
    } else if (body_.parameters().replication() == replication) {
      fail("the replication is " + std::to_string(replication) + " already");
    } else {
      body_.mutable_parameters()->set_replication(replication);
    }
  }

  void remove(const std::string& name) {
    if (steps_.force) {
      const std::set<NodeId> lost = lost_members(body_, {name});
      if (!lost.empty() && touched_.insert(name).second) {
        erase_member(body_, *lost.begin());
        return body_.mutable_removed()->rbegin()->set_by_force(true);
      }
    }
    pb::TopologyMember* const found = member(name);
    if (found == nullptr) return;
    if (touched_.contains("weight " + name) || touched_.contains("rack " + name)) {
      fail(called(name) + " cannot be removed and changed at once");
      return;
    }
    const bool is_last = membership::takes_data(*found) &&
                         std::ranges::count_if(body_.members(), membership::takes_data) == 1;
    if (is_last) {
      fail(called(name) + " is the last member");
      return;
    }
    touched_.insert(name);
    // It owns nothing yet, and must not get a vote by leaving.
    if (found->role() == pb::JOINING || membership::is_dataless(*found))
      return erase_member(body_, {found->id()});
    found->set_role(pb::LEAVING);
  }

  void replace(const pb::TopologyMember& newcomer) {
    if (!error_.empty() || !is_new(newcomer)) return;
    pb::TopologyMember* const old = member(newcomer.name());
    if (old == nullptr) return;
    if (!touched_.insert("heir " + newcomer.name()).second) {
      fail("another daemon takes over the name " + called(newcomer.name()) + " already");
      return;
    }
    if (membership::is_dataless(*old)) {
      drop(*old);
      return join(newcomer);
    }
    pb::TopologyMember heir = newcomer;
    heir.set_weight(old->weight());
    if (heir.rack().empty()) heir.set_rack(old->rack());
    heir.set_role(pb::JOINING);
    heir.clear_has_no_vote();
    heir.clear_out();
    if (old->role() == pb::JOINING) {
      erase_member(body_, {old->id()});  // it owns nothing yet
    } else {
      old->set_role(pb::LEAVING);
    }
    *body_.add_members() = std::move(heir);
  }

  void join(const pb::TopologyMember& newcomer) {
    if (!error_.empty() || !is_new(newcomer)) return;
    const bool taken = std::ranges::any_of(
        body_.members(), [&](const auto& other) { return other.name() == newcomer.name(); });
    if (taken) {
      fail("another member is already called " + called(newcomer.name()) +
           "; choose another --name, or --replace it if it is dead");
      return;
    }
    if (body_.members_size() >= static_cast<int>(placement::kMembersMax)) {
      fail("the cluster has the maximum number of members, " +
           std::to_string(placement::kMembersMax));
      return;
    }
    pb::TopologyMember& added = *body_.add_members();
    added = newcomer;
    added.set_role(newcomer.weight() == 0 ? pb::DATALESS : pb::JOINING);
    added.clear_has_no_vote();
    added.clear_out();
  }

  bool is_new(const pb::TopologyMember& newcomer) {
    if (std::string wrong = check_newcomer(newcomer); !wrong.empty()) return fail(wrong);
    if (before_.find_removed(NodeId{newcomer.id()}) != nullptr) {
      return fail(removed_words(called(newcomer.name()), before_.find(newcomer.name()) != nullptr));
    }
    return before_.find(NodeId{newcomer.id()}) == nullptr ||
           fail(called(newcomer.name()) + " is a member already");
  }

  // As many copies as the members for which `owns` holds can keep of each partition.
  template <typename Owns>
  static uint32_t copies(const pb::TopologyBody& body, Owns owns) {
    const auto owners = std::ranges::count_if(body.members(), owns);
    return std::min(static_cast<uint32_t>(owners), body.parameters().replication());
  }

  void finish() {
    body_.set_forced(steps_.force);
    std::ranges::sort(*body_.mutable_members(), {}, &pb::TopologyMember::id);
    const uint32_t wanted = body_.parameters().replication();
    const uint32_t left =
        copies(body_, [](const auto& member) { return membership::share_of(member) > 0; });
    // In a transition: before it began.
    const uint32_t had = copies(before_.body(), [this](const pb::TopologyMember& member) {
      const bool may_own = !member.out() || !before_.body().transition().empty();
      return member.role() != pb::JOINING && member.weight() > 0 && may_own;
    });
    // Of a table without any owner the claim policy says what is wrong.
    const bool keeps_owners =
        steps_.empty() &&
        (!change_.steering || change_.steering->kind != EpochChange::Steering::Kind::kOut);
    if (steps_.force || keeps_owners || left == 0 || left == wanted || left >= had) return;
    fail("too few members would be left for " + std::to_string(wanted) +
         " copies of the data; add a member first, or set the replication to " +
         std::to_string(left) + " in the same plan" +
         (steps_.removes.empty() ? "" : ". Where a majority is lost for good, use --force"));
  }

  const membership::Topology& before_;
  const EpochChange& change_;
  const ChangeSteps& steps_;
  pb::TopologyBody& body_;
  std::set<std::string> touched_;  // kind of change and name
  std::string error_;
};

// Force needs the agreement of all remaining voters and standbys.
std::string force_objection(const membership::Topology& before,
                            const std::vector<std::string>& removes,
                            const std::function<Liveness(NodeId)>& liveness_of) {
  const std::set<NodeId> lost = lost_members(before.body(), removes);
  for (const pb::TopologyMember& member : before.body().members()) {
    if (!membership::may_vote(member) || lost.contains({member.id()})) continue;
    if (const Liveness now = liveness_of(NodeId{member.id()}); now != Liveness::kAlive) {
      const bool is_former = before.find(member.name()) != &member;
      return (is_former ? "the former " : "") + called(member.name()) + " is " +
             (now == Liveness::kLeft ? "stopped" : membership::to_string(now)) +
             ", and all remaining members have to agree; name every lost member" +
             (is_former ? " (the daemon that takes its place stays)" : "");
    }
  }
  return {};
}

// Without a majority that lives nothing can be agreed on afterwards.
std::string majority_objection(const membership::Topology& before, const ChangeSteps& steps,
                               const std::function<Liveness(NodeId)>& liveness_of) {
  const auto is_down = [&](NodeId id) { return !is_live(liveness_of(id)); };
  // Without a majority now, a new rack is not what stops the agreement.
  if (steps.leaves.empty() && !membership::holds_for_most_voters(before, std::not_fn(is_down)))
    return {};
  const std::set<NodeId> left = voters_after(before, steps, is_down);
  std::vector<std::string> down;
  for (const NodeId voter : left) {
    if (is_down(voter)) down.push_back(before.find(voter)->name());
  }
  if (left.empty() || left.size() - down.size() >= membership::majority_of(left.size())) return {};
  return "of the " + std::to_string(left.size()) +
         " voters that would be left too many are dead: " + list_of(std::move(down)) +
         "; remove or replace them first";
}

}  // namespace

std::string MigrationSettings::to_string() const {
  return "rate " + (rate == 0 ? "default" : std::to_string(rate) + " bytes/s") +
         (paused ? ", paused" : "");
}

std::string removed_words(const std::string& who, bool is_name_taken) {
  return who +
         " is no longer a member of this cluster; to join again, start it with an empty data "
         "directory and --join" +
         (is_name_taken ? ", and --replace: another member has its name" : "");
}

std::set<NodeId> lost_members(const pb::TopologyBody& body, const std::vector<std::string>& names) {
  std::set<NodeId> lost;
  for (const std::string& name : names) {
    const pb::TopologyMember* found = nullptr;
    for (const pb::TopologyMember& member : body.members()) {
      const bool is_older = found == nullptr || member.role() == pb::LEAVING;
      if (member.name() == name && is_older) found = &member;
    }
    if (found != nullptr) lost.insert({found->id()});
  }
  return lost;
}

std::string apply_change(const membership::Topology& before, const EpochChange& change,
                         pb::TopologyBody& body) {
  return Application(before, change, body).run();
}

void erase_member(pb::TopologyBody& body, NodeId id) {
  const auto at = std::ranges::find(body.members(), id.value, &pb::TopologyMember::id);
  pb::RemovedMember& removed = *body.add_removed();
  removed.set_id(id.value);
  removed.set_name(at->name());
  removed.set_epoch(body.epoch());
  body.mutable_members()->erase(at);
  if (body.removed_size() <= membership::kRemovedMax) return;
  // Members without data come and go in any number, and must not push out those that had data.
  const auto dropped = std::ranges::find_if(body.removed(), &pb::RemovedMember::is_dropped);
  body.mutable_removed()->erase(dropped != body.removed().end() ? dropped : body.removed().begin());
}

void activate(pb::TopologyMember& member) {
  member.set_role(pb::ACTIVE);
  member.clear_out();
}

void finish_roles(pb::TopologyBody& body) {
  std::vector<NodeId> gone;
  for (pb::TopologyMember& member : *body.mutable_members()) {
    if (member.role() == pb::LEAVING) gone.push_back({member.id()});
    if (member.role() == pb::JOINING) activate(member);
    member.clear_has_no_vote();
  }
  for (const NodeId id : gone) erase_member(body, id);
}

std::set<NodeId> voters_after(const membership::Topology& before, const ChangeSteps& steps,
                              const membership::IsDown& is_down) {
  pb::TopologyBody body;
  *body.mutable_members() = before.body().members();
  for (pb::TopologyMember& member : *body.mutable_members()) {
    for (const auto* const names : {&steps.leaves, &steps.removes}) {
      if (std::ranges::count(*names, member.name()) > 0) member.set_role(pb::LEAVING);
    }
    for (const ChangeSteps::Rack& step : steps.racks) {
      if (step.name == member.name()) member.set_rack(step.rack);
    }
  }
  return membership::future_voters(body, is_down);
}

std::string liveness_objection(const membership::Topology& before, const EpochChange& change,
                               const std::function<Liveness(NodeId)>& liveness_of) {
  const auto liveness = [&](const std::string& name) -> std::optional<Liveness> {
    if (change.steps.force) {
      const std::set<NodeId> lost = lost_members(before.body(), {name});
      return lost.empty() ? std::nullopt : std::optional(liveness_of(*lost.begin()));
    }
    const pb::TopologyMember* const member = before.find(name);
    if (member == nullptr) return std::nullopt;
    return liveness_of(NodeId{member->id()});
  };
  for (const std::string& name : change.steps.leaves) {
    if (before.find(name) == nullptr) return {};  // no plan can be made
    const auto now = liveness(name);
    if (now && !is_live(*now)) {
      return called(name) + " is " + membership::to_string(*now) +
             ", so it cannot leave; replace or remove it";
    }
  }
  if (!change.steps.leaves.empty() || !change.steps.racks.empty()) {
    std::string objection = majority_objection(before, change.steps, liveness_of);
    if (!objection.empty()) return objection;
  }
  for (const std::string& name : change.steps.removes) {
    const auto now = liveness(name);
    if (!now || !is_live(*now)) continue;
    return called(name) + " is " + membership::to_string(*now) +
           "; only a dead member can be removed, " +
           (*now == Liveness::kSuspect ? "and it is not yet known to be dead"
                                       : "a live one can leave");
  }
  if (change.steps.force) {
    if (std::string objection = force_objection(before, change.steps.removes, liveness_of);
        !objection.empty()) {
      return objection;
    }
  }
  for (const pb::TopologyMember& newcomer : change.replaces) {
    const auto now = liveness(newcomer.name());
    if (!now || !is_live(*now)) continue;
    return "the member called " + called(newcomer.name()) + " is " + membership::to_string(*now) +
           "; --replace takes over the name of a dead member";
  }
  return {};
}

std::string liveness_objection(const ClusterState& cluster, const EpochChange& change) {
  return liveness_objection(cluster.view->topology(), change,
                            [&](NodeId member) { return cluster.liveness_of(member); });
}

}  // namespace torc::node

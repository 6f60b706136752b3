#include "daemon/node/epochs/autopilot_rules.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <set>
#include <tuple>
#include <utility>

#include "daemon/node/base/state/owners.h"
#include "daemon/node/base/state/partition_bytes.h"
#include "daemon/node/epochs/next_epoch.h"
#include "daemon/node/health/availability.h"
#include "daemon/node/identity/doubles.h"
#include "placement/rack_rule.h"

namespace torc::node {
namespace {

using StepKind = EpochChange::Steering::Kind;
using State = MemberFacts::State;

// The members that are to get a vote, or to give theirs up.
std::vector<NodeId> misplaced_votes(const ClusterView& view, const Situation& situation) {
  const membership::Topology& topology = view.topology();
  const auto is_down = [&](NodeId id) {
    const MemberFacts& facts = situation.members.at(id);
    if (topology.find(id)->standby()) return facts.state != State::kUp || !facts.is_fit;
    return facts.state == State::kDown && facts.lasted >= kVoteAfter;
  };
  std::vector<NodeId> misplaced;
  std::ranges::set_symmetric_difference(
      membership::voters(topology),
      membership::choose_voters(topology.body(), membership::may_vote, is_down),
      std::back_inserter(misplaced), std::less());
  return misplaced;
}

class Rules {
 public:
  Rules(const ClusterView& view, const Situation& situation)
      : view_(view),
        body_(view.topology().body()),
        situation_(situation),
        owned_(view.owned_counts()) {}

  std::optional<Step> next() const {
    std::optional<Step> best;
    for (Step& step : candidates()) {
      // The guards look at all members, and a lost rack makes a candidate of each of its own.
      const bool may_win = !best || step.due_in == Duration(0) || rank(step) < rank(*best);
      if (!may_win) continue;
      step.steering.epoch = view_.epoch();
      step.held_by = guard_before(step);
      if (step.is_ready()) check_result(step);
      if (step.is_ready()) return std::move(step);
      if (!best || rank(step) < rank(*best)) best = std::move(step);
    }
    return best;
  }

 private:
  static std::tuple<bool, Duration> rank(const Step& step) {
    return {step.held_by == Guard::kNever, step.due_in};
  }
  const MemberFacts& facts(NodeId id) const { return situation_.members.at(id); }
  bool is_up(NodeId id) const { return facts(id).state == State::kUp; }
  bool is_down(NodeId id) const { return facts(id).state == State::kDown; }
  Duration left_of(Duration wait, NodeId id) const {
    return std::max(wait - facts(id).lasted, Duration(0));
  }

  std::vector<Step> candidates() const {
    const Duration out_after = std::chrono::milliseconds(body_.parameters().out_after_ms());
    std::vector<NodeId> newcomers;
    std::vector<NodeId> dataless;
    std::vector<Step> ins;
    std::vector<Step> outs;
    for (const pb::TopologyMember& member : body_.members()) {
      const NodeId id{member.id()};
      if (member.role() == pb::LEAVING) continue;  // its data moves away as it is
      if (membership::is_dataless(member)) {
        if (is_down(id)) dataless.push_back(id);
      } else if (membership::is_out(member)) {
        if (is_up(id))
          ins.push_back({.steering = {StepKind::kIn, {id}}, .due_in = left_of(kInAfter, id)});
      } else if (is_down(id) && member.role() == pb::JOINING && !owned_.contains(id)) {
        newcomers.push_back(id);
      } else if (is_down(id)) {
        outs.push_back({.steering = {StepKind::kOut, {id}, 0, next_voter()},
                        .due_in = left_of(out_after, id)});
      }
    }
    std::ranges::stable_sort(outs, std::greater(), [this](const Step& step) {
      return facts(step.steering.members.front()).lasted;
    });
    std::vector<Step> steps;
    if (std::vector<NodeId> misplaced = misplaced_votes(view_, situation_); !misplaced.empty())
      steps.push_back({.steering = {StepKind::kVote, std::move(misplaced)}});
    if (!newcomers.empty()) steps.push_back(drop_of(newcomers));
    steps.insert(steps.end(), ins.begin(), ins.end());
    steps.insert(steps.end(), outs.begin(), outs.end());
    if (!dataless.empty()) steps.push_back(drop_of_dataless(std::move(dataless)));
    return steps;
  }

  // Two voters could not lose another, so a newcomer takes the vote of the third at once. An heir
  // cannot: it takes that of the member which it replaces.
  std::optional<NodeId> next_voter() const {
    if (membership::electorate(view_.topology()).size() > 3) return std::nullopt;
    for (const pb::TopologyMember& member : body_.members()) {
      const auto is_former = [&](const pb::TopologyMember& other) {
        return membership::may_vote(other) && are_doubles(other, member);
      };
      if (member.role() == pb::JOINING && is_up({member.id()}) &&
          std::ranges::none_of(body_.members(), is_former)) {
        return NodeId{member.id()};
      }
    }
    return std::nullopt;
  }

  // All go with the first that is due: one that stayed would be given more.
  Step drop_of(const std::vector<NodeId>& newcomers) const {
    const auto runs = [this](NodeId id) { return !is_down(id); };
    const auto would_run = [&](NodeId id) { return runs(id) || contains(newcomers, id); };
    const bool fails =
        availability_of(view_, runs).unavailable > availability_of(view_, would_run).unavailable;
    const Duration wait = fails ? kDropInOutageAfter : kDropAfter;
    Step step{.steering = {StepKind::kDrop, newcomers}, .due_in = wait};
    for (const NodeId id : newcomers) step.due_in = std::min(step.due_in, left_of(wait, id));
    return step;
  }

  Step drop_of_dataless(std::vector<NodeId> down) const {
    const auto left = [this](NodeId id) { return left_of(kDropAfter, id); };
    const Duration due_in = left(std::ranges::min(down, {}, left));
    std::erase_if(down, [&](NodeId id) { return left(id) > due_in; });
    return {.steering = {StepKind::kDrop, std::move(down)}, .due_in = due_in};
  }

  Guard guard_before(Step& step) const {
    const StepKind kind = step.steering.kind;
    const NodeId id = step.steering.members.front();
    if (kind == StepKind::kOut && body_.parameters().out_after_ms() == 0) return Guard::kNever;
    const bool moves_share = kind == StepKind::kOut || kind == StepKind::kIn;
    if (moves_share && hold_left(view_, situation_.now_ms) > step.due_in) return Guard::kHold;
    if (!has_voters(view_.topology())) return Guard::kVoters;
    if (!moves_share) return Guard::kNone;
    if (kind == StepKind::kIn) return facts(id).is_fit ? Guard::kNone : Guard::kUnfit;
    if (is_outage()) return Guard::kOutage;
    if (!have_all_partitions_a_majority()) return Guard::kOwners;
    if (const Guard guard = guard_of_places(id); guard != Guard::kNone) return guard;
    // A move that waits for this member would never end.
    if (receives(id)) return Guard::kNone;
    for (const auto& [owner, count] : owned_) {
      if (membership::is_out(*view_.topology().find(owner))) step.culprits.push_back(owner);
    }
    return step.culprits.empty() ? Guard::kNone : Guard::kTurn;
  }

  // A member and its heir are one machine.
  bool is_outage() const {
    size_t machines = 0;
    size_t down = 0;
    for (const auto& [id, count] : owned_) {
      const pb::TopologyMember& owner = *view_.topology().find(id);
      const auto succeeds = [&](const auto& other) {
        return are_doubles(owner, *view_.topology().find(other.first));
      };
      if (owner.role() == pb::LEAVING && std::ranges::any_of(owned_, succeeds)) continue;
      ++machines;
      down += is_up(id) ? 0 : 1;
    }
    return 3 * down > machines;
  }

  bool has_voters(const membership::Topology& topology) const {
    return membership::holds_for_most_voters(topology, [this](NodeId id) { return is_up(id); });
  }

  bool have_all_partitions_a_majority() const {
    for (uint32_t partition = 0; partition < view_.partitions(); ++partition) {
      const auto owners = view_.owners(partition);
      const auto serving = std::ranges::count_if(owners, [&](NodeId id) {
        return is_up(id) && !facts(id).unreadable.contains(partition);
      });
      if (std::cmp_less(serving, membership::majority_of(owners.size()))) return false;
    }
    return true;
  }

  // Whether those that run can keep all copies, in as many racks as now.
  Guard guard_of_places(NodeId going) const {
    if (view_.topology().find(going)->weight() == 0) return Guard::kNone;
    std::vector<placement::RingMember> all;
    std::vector<placement::RingMember> running;
    for (const pb::TopologyMember& member : body_.members()) {
      if (membership::share_of(member) == 0) continue;
      all.push_back({member.name(), member.weight(), member.rack()});
      if (is_up({member.id()})) running.push_back(all.back());
    }
    const uint32_t replication = body_.parameters().replication();
    if (running.size() < replication) return Guard::kMembers;
    const placement::RackRule now(all, replication);
    const placement::RackRule then(running, replication);
    const bool has_racks =
        then.count >= std::min(now.count, replication) && then.row_owners >= now.row_owners;
    if (!has_racks) return Guard::kRacks;
    // With no rack to spare, the copies stay in the rack of this member.
    const auto in_rack = [&](const std::vector<placement::RingMember>& members) {
      return std::ranges::count(members, view_.topology().find(going)->rack(),
                                &placement::RingMember::rack);
    };
    const bool floods =
        now.count > 1 && now.count <= replication && 2 * in_rack(running) < in_rack(all);
    return floods ? Guard::kRackDown : Guard::kNone;
  }

  bool receives(NodeId id) const {
    for (uint32_t partition = 0; partition < view_.partitions(); ++partition) {
      if (view_.is_new_owner(partition, id)) return true;
    }
    return false;
  }

  // The guards that need the epoch which the step would make.
  void check_result(Step& step) const {
    EpochChange change{.steering = step.steering};
    for (const auto& [id, member] : situation_.members) {
      if (is_down(id)) change.down.insert(id);
    }
    const SealedTopology topology = next_epoch(view_, change);
    const auto next = topology ? ClusterView::build(*topology) : std::unexpected(topology.error());
    const bool moves_data = step.steering.kind != StepKind::kVote;
    if (!next || (moves_data && loses_copies(**next))) {
      step.held_by = Guard::kMembers;
    } else if (!has_voters((*next)->topology())) {
      step.held_by = Guard::kVoters;
    } else if (!service_lost(view_, **next, [this](NodeId id) { return !is_down(id); }).empty()) {
      step.held_by = Guard::kOwners;
    } else if (moves_data && step.steering.kind != StepKind::kDrop) {
      step.culprits = without_room(**next);
      if (!step.culprits.empty()) step.held_by = Guard::kRoom;
    }
  }

  bool loses_copies(const ClusterView& next) const {
    const size_t replication = body_.parameters().replication();
    for (uint32_t partition = 0; partition < view_.partitions(); ++partition) {
      const size_t copies = std::min(replication, view_.owners(partition).size());
      if (next.ring().owners(partition).size() < copies) return true;
    }
    return false;
  }

  std::vector<NodeId> without_room(const ClusterView& next) const {
    BytesHeld held;
    for (const auto& [id, count] : owned_) held[id] = {facts(id).disk.bytes, facts(id).disk.large};
    const PartitionBytes told(view_, held);
    storage::PartitionSizes sizes{.large = told.large()};
    for (const auto& [id, bytes] : told.usual_by_owner()) {
      // One that receives holds more than it owns.
      if (!receives(id)) sizes.usual = std::max(sizes.usual, static_cast<uint64_t>(bytes));
    }
    std::map<NodeId, uint64_t> needed;
    for (uint32_t partition = 0; partition < next.partitions(); ++partition) {
      for (const NodeId id : next.next_owners(partition)) {
        if (next.is_new_owner(partition, id)) needed[id] += sizes.of(partition);
      }
    }
    std::vector<NodeId> full;
    for (const auto& [id, bytes] : needed) {
      const DiskUse& disk = facts(id).disk;
      // Who owns nothing first drops what it holds.
      if (disk.room && *disk.room + (owned_.contains(id) ? 0 : disk.bytes) <= bytes)
        full.push_back(id);
    }
    return full;
  }

  const ClusterView& view_;
  const pb::TopologyBody& body_;
  const Situation& situation_;
  const std::map<NodeId, uint32_t> owned_;
};

}  // namespace

std::optional<Step> next_step(const ClusterView& view, const Situation& situation) {
  const bool is_as_wanted =
      std::ranges::all_of(view.topology().body().members(), [&](const pb::TopologyMember& member) {
        const State state = situation.members.at({member.id()}).state;
        return state != (membership::is_out(member) ? State::kUp : State::kDown);
      });
  if (is_as_wanted && misplaced_votes(view, situation).empty()) return std::nullopt;
  return Rules(view, situation).next();
}

std::optional<Duration> hold_left(const ClusterView& view, std::optional<int64_t> now_ms) {
  const int64_t until_ms = view.topology().body().parameters().hold_until_ms();
  if (until_ms == 0 || now_ms >= until_ms) return std::nullopt;
  return now_ms ? std::chrono::milliseconds(until_ms - *now_ms) : Duration::max();
}

}  // namespace torc::node

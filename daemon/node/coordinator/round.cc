#include "daemon/node/coordinator/round.h"

#include <cassert>

#include "daemon/node/coordinator/request_rules.h"

namespace torc::node {

void Round::address(uint32_t partition, Rule joint, std::span<const NodeId> left_out) {
  const ClusterView& view = cluster_.newest_view();
  epoch_ = view.epoch();
  partition_ = partition;
  count_ = 0;
  left_out_ = 0;
  const auto add = [&](std::span<const NodeId> group) {
    ReplicaSet members = 0;
    for (const NodeId id : group) {
      const uint32_t owner = index_of(id).value_or(count_);
      if (owner == count_) links_of_[count_++] = &links_.to(id);
      members |= 1u << owner;
      if (contains(left_out, id)) left_out_ |= 1u << owner;
    }
    return members;
  };
  from_ = add(view.owners(partition));
  const bool is_joint = !view.is_settled(partition) && runtime_.keeps(joint);
  to_ = is_joint ? add(view.next_owners(partition)) : from_;
  judge_liveness();
  clear();
}

void Round::judge_liveness() {
  reachable_ = 0;
  for (uint32_t owner = 0; owner < count_; ++owner) {
    links_.judge(link(owner));
    reachable_ |= ReplicaSet{link(owner).is_live} << owner;
  }
  reachable_ &= ~left_out_;
}

std::optional<uint32_t> Round::index_of(NodeId member) const {
  for (uint32_t owner = 0; owner < count_; ++owner) {
    if (link(owner).member == member) return owner;
  }
  return std::nullopt;
}

Quorum Round::majority() const {
  const auto of = [](ReplicaSet members) {
    return Quorum::Group{members, count_of(members) / 2 + 1};
  };
  return {of(from_), of(to_)};
}

std::expected<Quorum, std::string> Round::quorum_of(Level level, bool at_least_majority) const {
  if (level.kind == Level::kQuorum) return majority();
  std::array<Quorum::Group, 2> groups{{{.members = from_}, {.members = to_}}};
  for (Quorum::Group& group : groups) {
    const auto needed = replicas_needed(level, group.size());
    if (!needed) return std::unexpected(needed.error());
    group.needed = std::max(*needed, at_least_majority ? group.size() / 2 + 1 : 0);
  }
  return Quorum(groups[0], groups[1]);
}

uint32_t Round::best_of(ReplicaSet owners) const {
  assert(owners != 0);
  auto best = static_cast<uint32_t>(std::countr_zero(owners));
  for_each_of(owners, [&](uint32_t owner) {
    if (link(owner).rank < link(best).rank) best = owner;
  });
  return best;
}

ReplicaSet Round::fastest(const Quorum& quorum) const {
  assert(quorum.is_met_by(reachable_));
  ReplicaSet chosen = 0;
  while (!quorum.is_met_by(chosen))
    chosen |= 1u << best_of(quorum.missed_by(chosen).members & reachable_ & ~chosen);
  return chosen;
}

std::optional<ErrorReply> Round::redial(const Quorum& quorum, Instant since) {
  ReplicaSet hopeful = reachable_;
  for_each_of(all() & ~reachable_ & ~left_out_, [&](uint32_t owner) {
    const NodeId member = link(owner).member;
    const bool may_answer =
        runtime_.now.at < since + Redialer::kInterval && redialer_.redial(member);
    if (may_answer || may_yet_be_heard(runtime_, cluster_, member)) hopeful |= 1u << owner;
  });
  if (quorum.is_met_by(hopeful)) return std::nullopt;
  return too_few_error(quorum);
}

ErrorReply Round::too_few_error(const Quorum& quorum) const {
  const Quorum::Group& group = quorum.missed_by(reachable_);
  return too_few_replicas_error(group.needed, group.size(), names(group.members & ~reachable_));
}

std::string Round::who_answered() const {
  std::string text;
  const auto add = [&](ReplicaSet owners, const char* did) {
    if (owners != 0) text += (text.empty() ? "" : ", ") + names(owners) + did;
  };
  const ReplicaSet open = all() & ~answered & ~failed;
  add(answered, " answered");
  add(failed & ~full, " failed");
  add(full, " had no room on the disk");
  add(open & refused, " had promised the key to another daemon");
  add(open & later & reachable_ & ~refused,
      " refused (busy, cut off, or with a disk that is in doubt)");
  add(open & ~refused & ~(later & reachable_) & ~unasked(),
      text.ends_with(" answered") ? " did not" : " did not answer");
  return text;
}

std::string Round::names(ReplicaSet owners) const {
  std::string text;
  for_each_of(owners, [&](uint32_t owner) {
    const NodeId id = link(owner).member;
    const std::string name = cluster_.name_of(id);
    const pb::TopologyMember* const heir = cluster_.view->topology().find(name);
    text += (text.empty() ? "" : " ") + name;
    if (heir != nullptr && heir->id() != id.value) text += " (replaced)";
  });
  return text;
}

}  // namespace torc::node

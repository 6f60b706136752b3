#include "daemon/node/owners/round.h"

#include <array>

#include "daemon/node/owners/request_rules.h"

namespace torc::node {

void Round::address(uint32_t partition, Rule joint, std::span<const NodeId> left_out) {
  epoch_ = links_->cluster().newest_view().epoch();
  partition_ = partition;
  owners_ = links_->owners_of(partition, links_->runtime().keeps(joint));
  left_out_ = left_out.empty() ? 0 : set_of(left_out);
  judge_liveness();
  clear();
}

std::vector<NodeId> Round::members(ReplicaSet owners) const {
  std::vector<NodeId> ids;
  for_each_of(owners, [&](uint32_t owner) { ids.push_back(link(owner).member); });
  return ids;
}

ReplicaSet Round::set_of(std::span<const NodeId> members) const {
  ReplicaSet owners = 0;
  for (const NodeId member : members) {
    if (const auto owner = index_of(member)) owners |= 1u << *owner;
  }
  return owners;
}

std::expected<Quorum, std::string> Round::quorum_of(Level level, bool at_least_majority) const {
  if (level.kind == Level::kQuorum) return majority();
  std::array<Quorum::Group, 2> groups{{{.members = owners_->from}, {.members = owners_->to}}};
  for (Quorum::Group& group : groups) {
    const auto needed = replicas_needed(level, group.size());
    if (!needed) return std::unexpected(needed.error());
    group.needed = std::max(*needed, at_least_majority ? group.size() / 2 + 1 : 0);
  }
  return Quorum(groups[0], groups[1]);
}

std::optional<ErrorReply> Round::redial(Redialer& redialer, const Quorum& quorum,
                                        Instant since) const {
  const Runtime& runtime = links_->runtime();
  ReplicaSet hopeful = reachable_;
  for_each_of(all() & ~reachable_ & ~left_out_, [&](uint32_t owner) {
    const NodeId member = link(owner).member;
    const bool may_answer = runtime.now.at < since + Redialer::kInterval && redialer.redial(member);
    if (may_answer || may_yet_be_heard(runtime, links_->cluster(), member)) hopeful |= 1u << owner;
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
    const std::string name = links_->cluster().name_of(id);
    const pb::TopologyMember* const heir = links_->cluster().view->topology().find(name);
    text += (text.empty() ? "" : " ") + name;
    if (heir != nullptr && heir->id() != id.value) text += " (replaced)";
  });
  return text;
}

}  // namespace torc::node

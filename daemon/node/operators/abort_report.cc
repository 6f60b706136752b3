#include "daemon/node/operators/abort_report.h"

#include <algorithm>
#include <set>

namespace torc::node {

AbortReport report_abort(const ClusterView& before, const ClusterView& after,
                         const std::function<bool(NodeId)>& runs) {
  AbortReport report;
  for (uint32_t partition = 0; partition < after.partitions(); ++partition) {
    if (!std::ranges::is_permutation(before.former_owners(partition), after.owners(partition))) {
      ++report.moved;
    }
  }
  if (report.moved == 0) return report;
  // A dead newcomer that owns something has a vote now, and may be needed for a majority.
  const std::vector<NodeId> voters = membership::voters(after.topology());
  std::set<std::string> down;
  for (const NodeId voter : voters) {
    if (!runs(voter)) down.insert(after.topology().find(voter)->name());
  }
  if (voters.size() - down.size() < membership::majority_of(voters.size())) {
    report.has_majority = false;
    report.next = "remove";
    for (const std::string& name : down) report.next += " " + name;
    report.next += " --force";
    return report;
  }
  const auto step_out = [&](const pb::TopologyMember& member) {
    return (runs({member.id()}) ? "leave " : "remove ") + member.name();
  };
  // A newcomer that owns something by now gives it back when it leaves. Where it was taking the
  // place of a member, the one that has lost the name goes. Whatever else was changed is as before,
  // and only the table is uneven.
  const auto& members = before.topology().body().members();
  for (const pb::TopologyMember& member : members) {
    const pb::TopologyMember* const now = after.topology().find(NodeId{member.id()});
    if (member.role() != pb::JOINING || now == nullptr) continue;
    const auto former = std::ranges::find_if(members, [&](const pb::TopologyMember& other) {
      return other.id() != member.id() && other.name() == member.name();
    });
    std::string step = step_out(*now);
    if (former != members.end()) {
      const pb::TopologyMember* const rest = after.topology().find(NodeId{former->id()});
      if (rest == nullptr) continue;  // it owned nothing any more, and is gone
      const pb::TopologyMember* const renamed = rest->name() == member.name() ? now : rest;
      step = step_out(*renamed);
    }
    report.next += (report.next.empty() ? "" : " ") + step;
  }
  if (report.next.empty()) report.next = "rebalance";
  return report;
}

}  // namespace torc::node

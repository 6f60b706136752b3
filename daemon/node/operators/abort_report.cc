#include "daemon/node/operators/abort_report.h"

#include <algorithm>
#include <set>

#include "daemon/node/identity/doubles.h"

namespace torc::node {
namespace {

// It was joining in nobody's place. What it owns by now it gives back when it leaves.
bool is_newcomer(const ClusterView& view, NodeId id) {
  const pb::TopologyMember* const member = view.topology().find(id);
  return member != nullptr && member->role() == pb::JOINING && !member->out() &&
         !is_heir(view.topology().body(), *member);
}

// Of two doubles the one that is down goes, or else the one that has lost the name.
bool is_spare_double(const ClusterView& view, const pb::TopologyMember& member,
                     const std::function<bool(NodeId)>& runs) {
  return std::ranges::any_of(view.topology().body().members(), [&](const auto& other) {
    if (!are_doubles(member, other)) return false;
    const bool other_runs = runs({other.id()});
    return runs({member.id()}) != other_runs ? other_runs : has_made_up_name(member);
  });
}

}  // namespace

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
  // Whatever else was changed is as before, and only the table is uneven.
  for (const pb::TopologyMember& member : after.topology().body().members()) {
    if (!is_newcomer(before, {member.id()}) && !is_spare_double(after, member, runs)) continue;
    report.next += report.next.empty() ? "" : " ";
    report.next += (runs({member.id()}) ? "leave " : "remove ") + member.name();
  }
  if (report.next.empty()) report.next = "rebalance";
  return report;
}

}  // namespace torc::node

#include "daemon/node/operators/plan_review.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "daemon/node/base/util/text.h"
#include "daemon/node/health/availability.h"
#include "daemon/node/operators/store_sizes.h"

namespace torc::node {
namespace {

// Empty if all members run to which data is to move.
std::string receivers_down(const ClusterView& next, const std::function<bool(NodeId)>& runs) {
  std::set<std::string> names;
  for (uint32_t partition = 0; partition < next.partitions(); ++partition) {
    for (const NodeId owner : next.next_owners(partition)) {
      if (!next.is_new_owner(partition, owner) || runs(owner)) continue;
      names.insert(next.topology().find(owner)->name());
    }
  }
  if (names.empty()) return {};
  return "data is to move to " + list_of({names.begin(), names.end()}) +
         ", so the change does not end until what is down runs again, or is replaced";
}

// Whether a partition is to move of which no owner runs. Its new owners begin with nothing.
bool moves_without_source(const ClusterView& next, const std::function<bool(NodeId)>& runs) {
  for (uint32_t partition = 0; partition < next.partitions(); ++partition) {
    if (!next.is_settled(partition) && std::ranges::none_of(next.owners(partition), runs))
      return true;
  }
  return false;
}

// Empty if all members that have answered can read all their data.
std::string unsound_disks(const ClusterState& cluster, const StatusReplies& replies) {
  std::vector<std::string> names;
  for (const auto& [id, reply] : replies) {
    if (PartitionSet(reply.unreadable(), cluster.view->partitions()).empty()) continue;
    names.push_back(cluster.name_of(id));
  }
  if (names.empty()) return {};
  return "the disk is damaged or in doubt on " + list_of(std::move(names)) +
         ", which can hold up the move: see torc status";
}

// The cluster's time, if this daemon or another member is sure of it.
std::optional<int64_t> sure_time_ms(const TimeState& time, const StatusReplies& replies) {
  if (time.is_sure()) return time.cluster_ms();
  for (const auto& [id, reply] : replies) {
    if (reply.has_cluster_ms()) return reply.cluster_ms();
  }
  return std::nullopt;
}

// A member that does not know the time takes its own clock for right.
bool is_clock_wrong(const pb::StatusReply& reply, std::optional<int64_t> time_ms) {
  if (!time_ms || !reply.has_wall_ms()) return reply.is_clock_wrong();
  const auto [earlier, later] = std::minmax({reply.wall_ms(), *time_ms});
  return static_cast<uint64_t>(later) - static_cast<uint64_t>(earlier) > kClockErrorMsMax;
}

}  // namespace

std::string clock_objection(const ClusterState& cluster, const TimeState& time,
                            const ChangeSteps& steps, const StatusReplies& replies) {
  const bool changes_voters = steps.takes_members_out() || !steps.racks.empty();
  if (!changes_voters || (steps.force && !time.is_sure())) return {};
  std::vector<std::string> names;
  std::vector<std::string> silent;
  const std::optional<int64_t> time_ms = sure_time_ms(time, replies);
  if (!time_ms && time.refuses_lifetimes() && !steps.leaves.empty()) {
    return "the clocks of the members differ, and the right ones may be those that leave: "
           "synchronize all of them first";
  }
  const std::set<NodeId> voters = voters_after(cluster.view->topology(), steps,
                                               [&](NodeId id) { return !cluster.is_live(id); });
  const size_t staying = voters.size();
  for (const NodeId voter : voters) {
    const auto reply = replies.find(voter);
    if (reply == replies.end()) {
      silent.push_back(cluster.name_of(voter));
    } else if (is_clock_wrong(reply->second, time_ms)) {
      names.push_back(cluster.name_of(voter));
    }
  }
  if (names.empty() || 2 * (names.size() + silent.size()) <= staying) return {};
  if (2 * names.size() <= staying) {
    return "the clocks of " + list_of(std::move(names)) + " are wrong, and those of " +
           list_of(std::move(silent)) +
           " unknown; together they could set the time by which keys expire: synchronize them "
           "first";
  }
  if (!time.is_sure()) {
    return "the clocks of the members differ, and keys would then expire by those of " +
           list_of(std::move(names)) + ": synchronize all of them first";
  }
  return "the wrong clocks of " + list_of(std::move(names)) +
         " would then set the time by which keys expire: synchronize them first" +
         (steps.force
              ? ". If they are right, and the cluster's time is not, restart these daemons, "
                "and torc accept-loss each if no majority runs to confirm its disk"
              : "");
}

std::expected<ChangePlan, ErrorReply> review_plan(const ClusterState& cluster,
                                                  const TimeState& time, const ChangeSteps& steps,
                                                  const StatusReplies& replies) {
  const EpochChange change{.steps = steps};
  const ClusterView& view = *cluster.view;
  const auto runs = [&](NodeId id) { return cluster.is_live(id); };
  auto made = plan_change(view, change, bytes_to_send(replies), runs);
  std::string objection = liveness_objection(cluster, change);
  if (!made) {
    const bool is_busy = view.transition_id() != 0 && !may_interrupt(change);
    // Force may be needed after all, once every lost member is named. Other advice would lead to a
    // plan with the same objection.
    const bool is_premature =
        !objection.empty() && (steps.force ? is_force_needless(view, steps) : !is_busy);
    return std::unexpected(ErrorReply{is_busy ? ErrorReply::kBusy : ErrorReply::kError,
                                      is_premature ? objection : made.error()});
  }
  ChangePlan plan = *std::move(made);
  if (plan.objection.empty()) plan.objection = std::move(objection);
  if (plan.objection.empty()) plan.objection = clock_objection(cluster, time, steps, replies);
  // Nobody is in a hurry to have fewer copies; for one that leaves, these two are only warnings.
  if (steps.replication && plan.objection.empty())
    plan.objection = service_lost(view, *plan.next, runs);
  const bool has_fewer_copies =
      steps.replication && plan.after.replication < plan.before.replication;
  if (has_fewer_copies && plan.objection.empty()) plan.objection = unsound_disks(cluster, replies);

  const auto warn = [&](const std::string& words) {
    if (!words.empty()) plan.warning += (plan.warning.empty() ? "" : "; ") + words;
  };
  if (!steps.replication) warn(service_lost(view, *plan.next, runs));
  const bool may_be_stuck = !steps.removes.empty() && !steps.force;
  if (const uint32_t stuck = may_be_stuck ? availability_of(view, runs).unavailable : 0) {
    warn("the data of " + std::to_string(stuck) +
         " partitions cannot move until more of their owners run; if these are lost for good, use "
         "--force");
  }
  warn(receivers_down(*plan.next, runs));
  if (moves_without_source(*plan.next, runs)) {
    warn(
        "no owner of some partitions runs: if these had just moved, this change can delete their "
        "last copy, so first copy the directories of their former owners for torc salvage");
  }
  if (plan.moved > 0 && view.topology().body().parameters().migration_paused())
    warn("moving is paused: no data moves until `torc migration --resume`");
  if (plan.moved > 0 && !has_fewer_copies) warn(unsound_disks(cluster, replies));
  if (steps.takes_members_out() && !time.is_sure()) {
    warn(
        "no majority has confirmed the time, and keys will expire by the clocks of those that "
        "stay: check them first");
  }
  return plan;
}

}  // namespace torc::node

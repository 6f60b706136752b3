#include "daemon/node/operators/change_plan.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <map>
#include <nlohmann/json.hpp>
#include <ranges>
#include <set>
#include <utility>

#include "daemon/node/base/state/owners.h"
#include "daemon/node/base/util/text.h"
#include "daemon/node/health/rack_dependence.h"
#include "daemon/node/moves/copy_receiver.h"
#include "placement/rack_rule.h"
#include "placement/share.h"

namespace torc::node {
namespace {

using nlohmann::ordered_json;
using placement::MemberIndex;
using placement::RingMember;
using placement::RingSnapshot;

// Sorted by name.
std::vector<RingMember> ring_members(const pb::TopologyBody& body) {
  std::vector<RingMember> members = claimants_of(body);
  std::ranges::sort(members, {}, &RingMember::name);
  return members;
}

// REQUIRES: the ring's members are the body's.
ChangePlan::Shape shape_of(const pb::TopologyBody& body, const RingSnapshot& ring) {
  const std::vector<RingMember> members = ring_members(body);
  const placement::RackRule racks(members, ring.replication());
  ChangePlan::Shape shape;
  shape.replication = ring.replication();
  shape.shortfall = ring.shortfall();
  size_t fewest = std::ranges::count_if(body.members(), membership::takes_data);
  for (uint32_t partition = 0; partition < ring.partitions(); ++partition)
    fewest = std::min(fewest, ring.owners(partition).size());
  shape.failures_survived = static_cast<uint32_t>((std::max<size_t>(fewest, 1) - 1) / 2);

  const auto counts = ring.owned_counts();
  const auto shares = placement::fair_shares(members, racks, ring.partitions());
  for (size_t m = 0; m < members.size(); ++m) {
    const double share =
        static_cast<double>(shares[m].numerator) / static_cast<double>(shares[m].denominator);
    if (share > 0) shape.load_max = std::max(shape.load_max, counts[m] / share);
  }
  std::vector<uint32_t> in_rack(racks.count, 0);
  // After an abort a member of weight 0 can own partitions. The rule knows no rack for it.
  const auto has_weight = [&](MemberIndex m) { return members[m].weight > 0; };
  for (uint32_t partition = 0; partition < ring.partitions(); ++partition) {
    auto owners = ring.owners(partition) | std::views::filter(has_weight);
    bool broken = false;
    for (const MemberIndex m : owners) broken |= ++in_rack[racks.of[m]] > racks.per_rack_max;
    for (const MemberIndex m : owners) in_rack[racks.of[m]] = 0;
    shape.racks_violated += broken ? 1 : 0;
  }
  return shape;
}

class Planner {
 public:
  Planner(const ClusterView& view, const ClusterView& after, const BytesHeld& held,
          const std::function<bool(NodeId)>& runs)
      : view_(view), after_(after), bytes_(view, held), runs_(runs) {}

  ChangePlan plan() {
    name_members();
    add_copies();

    ChangePlan plan;
    plan.epoch = view_.epoch();
    for (auto& [name, row] : rows_) {
      plan.moved += row.member.in;
      plan.members.push_back(std::move(row).finished());
    }
    plan.seconds = bytes_in_a_row() / static_cast<double>(after_.migration_rate());
    plan.before = shape_of(view_.topology().body(), view_.ring());
    plan.after = shape_of(after_.topology().body(), after_.ring());
    plan.pin = plan_pin(view_, after_);
    return plan;
  }

 private:
  struct Row {
    ChangePlan::Member member;
    std::optional<double> in = 0;  // bytes; nothing: unknown
    std::optional<double> out = 0;

    ChangePlan::Member finished() && {
      if (in) member.bytes_in = static_cast<uint64_t>(*in);
      if (out) member.bytes_out = static_cast<uint64_t>(*out);
      return std::move(member);
    }
  };

  static void add(std::optional<double>& sum, std::optional<double> part) {
    sum = sum && part ? std::optional(*sum + *part) : std::nullopt;
  }

  void name_members() {
    for (const auto& member : view_.topology().body().members()) {
      std::optional<pb::TopologyMember>& before = rows_[member.name()].member.before;
      if (!before || member.role() != pb::LEAVING) before = member;
      names_.emplace(member.id(), member.name());
    }
    for (const auto& member : after_.topology().body().members()) {
      if (member.role() == pb::LEAVING) continue;
      rows_[member.name()].member.after = member;
      names_.emplace(member.id(), member.name());
    }
    for (auto& [name, row] : rows_) row.member.name = name;
  }

  // A member that takes over a name has yet to copy what the name owns.
  void add_copies() {
    for (uint32_t partition = 0; partition < view_.partitions(); ++partition) {
      const auto was = view_.owners(partition);
      const auto is =
          after_.is_settled(partition) ? after_.owners(partition) : after_.next_owners(partition);
      std::optional<double> size;
      for (const NodeId owner : was) {
        Row& row = rows_[names_.at(owner.value)];
        ++row.member.partitions_before;
        if (!size) size = bytes_.of(partition, owner);
        const bool has_heir = row.member.after && row.member.after->id() != owner.value;
        if (contains(is, owner) || has_heir) continue;
        ++row.member.out;
        add(row.out, bytes_.of(partition, owner));
      }
      for (const NodeId owner : is) {
        Row& row = rows_[names_.at(owner.value)];
        ++row.member.partitions_after;
        if (contains(was, owner)) continue;
        ++row.member.in;
        add(row.in, size);
      }
    }
  }

  // The most that one stream sends, of those that run one after the other. A copy may be merged
  // from several sources, and a receiver takes some streams at a time.
  double bytes_in_a_row() const {
    std::map<NodeId, std::map<NodeId, double>> streams;  // by receiver and source
    for (uint32_t partition = 0; partition < after_.partitions(); ++partition) {
      const Move move{after_.owners(partition), after_.next_owners(partition)};
      std::vector<NodeId> living;
      std::ranges::copy_if(move.from, std::back_inserter(living), runs_);
      for (const NodeId receiver : move.to) {
        std::vector<NodeId> sources = sources_left_out(move, receiver, {}, living);
        if (sources.empty())
          sources = sources_wanted(move, receiver, {}, living, read_quorum(move.from.size()));
        for (const NodeId source : sources)
          streams[receiver][source] += bytes_.of(partition, source).value_or(0);
      }
    }
    double most = 0;
    for (const auto& [receiver, sources] : streams) {
      double all = 0;
      for (const auto& [source, bytes] : sources) {
        most = std::max(most, bytes);
        all += bytes;
      }
      most = std::max(most, all / CopyReceiver::kStreamsMax);
    }
    return most;
  }

  const ClusterView& view_;
  const ClusterView& after_;
  const PartitionBytes bytes_;
  const std::function<bool(NodeId)>& runs_;
  std::map<std::string, Row> rows_;
  std::map<uint64_t, std::string> names_;  // by node id
};

ordered_json number_or_null(const std::optional<uint64_t>& value) {
  return value ? ordered_json(*value) : ordered_json();
}

std::string force_warning(const ClusterView& view, const ChangeSteps& steps) {
  const std::set<NodeId> gone = lost_members(view.topology().body(), steps.removes);
  const auto is_left = [&](NodeId owner) { return !gone.contains(owner); };
  uint32_t lost = 0;
  for (uint32_t partition = 0; partition < view.partitions(); ++partition) {
    lost += std::ranges::none_of(view.owners(partition), is_left);
  }
  return list_of(steps.removes) + (steps.removes.size() == 1 ? " is" : " are") +
         " removed without a majority: what no other member stores is lost, acknowledged writes "
         "and epochs included. " +
         (lost == 0
              ? ""
              : "That is all data of " + std::to_string(lost) + " of " +
                    std::to_string(view.partitions()) +
                    " partitions. If these were moving or had just moved, a copy from then may be "
                    "served instead, with keys that were deleted since and with older values. ") +
         "Make sure that they are down for good; to return, they have to start with empty data "
         "directories";
}

std::string survival_warning(uint32_t before, uint32_t after) {
  if (after == 0) return "afterwards the failure of one member makes keys unavailable";
  return "afterwards the cluster survives " + std::to_string(after) + " failed " +
         (after == 1 ? "member" : "members") + " instead of " + std::to_string(before);
}

double rounded(double value) {
  return static_cast<double>(std::llround(value * 10'000)) / 10'000;
}

}  // namespace

std::expected<ChangePlan, std::string> plan_change(const ClusterView& view,
                                                   const EpochChange& change, const BytesHeld& held,
                                                   const std::function<bool(NodeId)>& runs) {
  const auto topology = next_epoch(view, change);
  if (!topology) return std::unexpected(topology.error());
  const auto after = ClusterView::build(*topology);
  if (!after) return std::unexpected(after.error());
  ChangePlan plan = Planner(view, **after, held, runs).plan();
  plan.next = *after;
  plan.change = change.steps.to_string();
  if (change.steps.force) {
    plan.warning = force_warning(view, change.steps);
  } else if (plan.after.shortfall > plan.before.shortfall) {
    const auto members =
        std::ranges::count_if((*topology)->body().members(), membership::takes_data);
    plan.warning = std::to_string(plan.after.shortfall) + " copies would be missing: there are " +
                   std::to_string(members) + " members for " +
                   std::to_string(plan.after.replication) + " copies of each partition";
  }
  if (!change.steps.force && plan.after.failures_survived < plan.before.failures_survived) {
    plan.warning += (plan.warning.empty() ? "" : "; ") +
                    survival_warning(plan.before.failures_survived, plan.after.failures_survived);
  } else if (plan.warning.empty() && plan.after.replication == 1 && plan.before.replication > 1) {
    plan.warning = "afterwards the loss of one disk loses keys";
  }
  if (const auto dependence = rack_dependence(**after)) {
    plan.warning += (plan.warning.empty() ? "afterwards " : "; afterwards ") + dependence->text +
                    " (" + dependence->advice + ")";
  }
  return plan;
}

std::string plan_json(const ChangePlan& plan, const std::string& id) {
  ordered_json members = ordered_json::array();
  for (const ChangePlan::Member& member : plan.members) {
    const auto side = [](const std::optional<pb::TopologyMember>& of, uint64_t partitions) {
      if (!of) return ordered_json();
      return ordered_json{
          {"weight", of->weight()}, {"rack", of->rack()}, {"partitions", partitions}};
    };
    members.push_back({{"name", member.name},
                       {"before", side(member.before, member.partitions_before)},
                       {"after", side(member.after, member.partitions_after)},
                       {"partitions_in", member.in},
                       {"partitions_out", member.out},
                       {"bytes_in", number_or_null(member.bytes_in)},
                       {"bytes_out", number_or_null(member.bytes_out)}});
  }
  const auto shape = [](const ChangePlan::Shape& of) {
    return ordered_json{{"replication", of.replication},
                        {"max_over_share", rounded(of.load_max)},
                        {"rack_violations", of.racks_violated},
                        {"shortfall", of.shortfall},
                        {"failures_survived", of.failures_survived}};
  };
  const ordered_json json = {
      {"plan", id.empty() ? ordered_json() : ordered_json(id)},
      {"epoch", plan.epoch},
      {"change", plan.change},
      {"refused", plan.objection.empty() ? ordered_json() : ordered_json(plan.objection)},
      {"warning", plan.warning.empty() ? ordered_json() : ordered_json(plan.warning)},
      {"moved", plan.moved},
      {"eta_s", std::ceil(plan.seconds)},
      {"before", shape(plan.before)},
      {"after", shape(plan.after)},
      {"members", std::move(members)},
  };
  return json.dump(-1, ' ', false, ordered_json::error_handler_t::replace);
}

}  // namespace torc::node

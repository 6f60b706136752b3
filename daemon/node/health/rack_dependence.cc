#include "daemon/node/health/rack_dependence.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "membership/votes.h"

namespace torc::node {
namespace {

using RackNames = std::set<std::string_view>;

// Adds the racks without which a group has no majority. `group` has the rack of each of its
// members, and is sorted here.
void add_vital_racks(std::vector<std::string_view>& group, RackNames& vital) {
  std::ranges::sort(group);
  const size_t half = (group.size() + 1) / 2;
  for (size_t first = 0; first + half <= group.size() && !group.empty(); ++first) {
    if (group[first] == group[first + half - 1]) vital.insert(group[first]);
  }
}

RackNames vital_for_keys(const ClusterView& view) {
  const placement::RingSnapshot& ring = view.ring();
  std::map<std::string_view, std::string_view> by_name;
  for (const pb::TopologyMember& member : view.topology().body().members()) {
    if (member.role() != pb::LEAVING) by_name[member.name()] = member.rack();
  }
  std::vector<std::string_view> rack_of;
  rack_of.reserve(ring.members().size());
  for (const std::string& name : ring.members()) rack_of.push_back(by_name[name]);
  RackNames vital;
  std::vector<std::string_view> owners;
  for (uint32_t partition = 0; partition < ring.partitions(); ++partition) {
    owners.clear();
    for (const placement::MemberIndex owner : ring.owners(partition))
      owners.push_back(rack_of[owner]);
    add_vital_racks(owners, vital);
  }
  return vital;
}

RackNames vital_for_votes(const ClusterView& view) {
  const pb::TopologyBody& body = view.topology().body();
  const std::set<NodeId> future =
      view.transition_id() != 0 ? membership::future_voters(body) : std::set<NodeId>();
  std::vector<std::string_view> voters;
  for (const pb::TopologyMember& member : body.members()) {
    if (future.empty() ? membership::is_voter(member) : future.contains({member.id()}))
      voters.emplace_back(member.rack());
  }
  RackNames vital;
  add_vital_racks(voters, vital);
  return vital;
}

// "the loss of rack 'a' or 'b'"
std::string loss_of(const RackNames& racks) {
  std::string named;
  for (const std::string_view rack : racks) {
    if (!rack.empty()) named += (named.empty() ? "rack '" : " or '") + std::string(rack) + "'";
  }
  if (!racks.contains("")) return "the loss of " + named;
  return "the loss of the members without a rack" + (named.empty() ? "" : " or of " + named);
}

// Three copies in three racks or more always outlast one of them.
std::string layout_advice(const ClusterView& view, bool are_keys_at_risk) {
  RackNames racks;
  for (const pb::TopologyMember& member : view.topology().body().members()) {
    if (membership::share_of(member) > 0) racks.insert(member.rack());
  }
  const bool has_three_copies = view.topology().body().parameters().replication() == 3;
  if (racks.size() < 3) {
    return std::string(
               "use three racks: start new members with another `--rack`, or move some with "
               "`torc rack NAME RACK`") +
           (has_three_copies ? "" : "; and `torc replication 3`");
  }
  if (!are_keys_at_risk) return "wait: `torc autopilot` moves the votes";
  return has_three_copies ? "`torc rebalance`" : "`torc replication 3`";
}

}  // namespace

std::optional<RackDependence> rack_dependence(const ClusterView& view) {
  const auto names_rack = [](const pb::TopologyMember& member) {
    return membership::takes_data(member) && !member.rack().empty();
  };
  if (std::ranges::none_of(view.topology().body().members(), names_rack)) return std::nullopt;
  const RackNames keys = vital_for_keys(view);
  const RackNames votes = vital_for_votes(view);
  if (keys.empty() && votes.empty()) return std::nullopt;

  std::string text = keys.empty() ? "" : loss_of(keys) + " makes keys unavailable";
  if (!votes.empty()) {
    text += votes == keys ? ", and" : (keys.empty() ? "" : "; ") + loss_of(votes);
    text += " stops restarts and changes of the topology";
  }
  return RackDependence{std::move(text), layout_advice(view, !keys.empty())};
}

}  // namespace torc::node

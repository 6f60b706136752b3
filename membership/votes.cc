#include "membership/votes.h"

#include <algorithm>
#include <cassert>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "membership/topology.h"

namespace torc::membership {

std::set<NodeId> choose_voters(const pb::TopologyBody& body,
                               const std::function<bool(const pb::TopologyMember&)>& is_candidate,
                               const IsDown& is_down) {
  using Rack = std::vector<const pb::TopologyMember*>;
  std::set<NodeId> chosen;
  std::map<std::string_view, Rack> by_name;
  for (const pb::TopologyMember& member : body.members()) {
    if (!is_candidate(member)) continue;
    chosen.insert({member.id()});
    by_name[member.rack()].push_back(&member);
  }
  if (by_name.size() < 3) return chosen;

  std::vector<Rack> racks;
  racks.reserve(by_name.size());
  for (auto& [name, rack] : by_name) racks.push_back(std::move(rack));
  std::ranges::stable_sort(racks, std::greater(), &Rack::size);
  Rack& largest = racks[0];
  const size_t others = chosen.size() - largest.size();
  const size_t votes = std::max((others + 1) / 2, racks[1].size());
  assert(votes < others);
  std::ranges::stable_sort(largest, {}, [&](const pb::TopologyMember* member) {
    return std::pair(is_down({member->id()}), !is_voter(*member));
  });
  for (size_t i = votes; i < largest.size(); ++i) chosen.erase({largest[i]->id()});
  return chosen;
}

void assign_votes(pb::TopologyBody& body, const IsDown& is_down) {
  const std::set<NodeId> chosen = choose_voters(body, may_vote, is_down);
  for (pb::TopologyMember& member : *body.mutable_members())
    member.set_standby(may_vote(member) && !chosen.contains({member.id()}));
}

std::set<NodeId> future_voters(const pb::TopologyBody& body, const IsDown& is_down) {
  return choose_voters(body, takes_data, is_down);
}

}  // namespace torc::membership

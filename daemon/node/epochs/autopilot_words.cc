#include "daemon/node/epochs/autopilot_words.h"

#include <array>
#include <utility>
#include <vector>

#include "daemon/node/base/util/text.h"

namespace torc::node {
namespace {

using StepKind = EpochChange::Steering::Kind;

std::string names_of(const ClusterView& view, const std::vector<NodeId>& members) {
  std::vector<std::string> names;
  names.reserve(members.size());
  for (const NodeId id : members) names.push_back(view.distinct_name(id));
  return list_of(std::move(names));
}

// "n2 gets a vote, n1 stands by"
std::string vote_words(const ClusterView& view, const std::vector<NodeId>& members) {
  std::vector<NodeId> getting;
  std::vector<NodeId> giving;
  for (const NodeId id : members)
    (view.topology().find(id)->standby() ? getting : giving).push_back(id);
  std::string words;
  const auto add = [&](const std::vector<NodeId>& who, const char* one, const char* several) {
    if (who.empty()) return;
    words += (words.empty() ? "" : ", ") + names_of(view, who) + (who.size() == 1 ? one : several);
  };
  add(getting, " gets a vote", " get votes");
  add(giving, " stands by", " stand by");
  return words;
}

std::string cause_of(const ClusterView& view, const Step& step) {
  const std::string copies = std::to_string(view.topology().body().parameters().replication());
  switch (step.held_by) {
    case Guard::kNone:
      break;
    case Guard::kNever:
      return "out-after is never";
    case Guard::kHold:
      return "an operator holds the autopilot";
    case Guard::kVoters:
      return "too few voters run for a majority";
    case Guard::kOutage:
      return "more than a third of the owners are down, which may be the network";
    case Guard::kOwners:
      return "too few owners of some partitions serve";
    case Guard::kMembers:
      return "too few members run for " + copies + " copies";
    case Guard::kRacks:
      return "the members that run are in too few racks for " + copies + " copies";
    case Guard::kRackDown:
      return "most of its rack is down, and the rest of that rack would get all its copies";
    case Guard::kRoom:
      return "there is too little room for the data on " + names_of(view, step.culprits);
    case Guard::kUnfit:
      return "its disk or its links are not sound, or it keeps failing";
    case Guard::kTurn:
      return "the copies of " + names_of(view, step.culprits) + " are made first";
  }
  return {};
}

}  // namespace

std::string_view to_string(StepKind kind) {
  constexpr std::array<std::string_view, 4> kNames{"out", "in", "drop", "vote"};
  return kNames.at(std::to_underlying(kind));
}

std::string_view to_string(Guard guard) {
  constexpr std::array<std::string_view, std::to_underlying(Guard::kTurn) + 1> kNames{
      "none",           "never",           "hold",          "too_few_voters", "outage",
      "too_few_owners", "too_few_members", "too_few_racks", "rack_down",      "no_room",
      "unfit",          "one_at_a_time"};
  return kNames.at(std::to_underlying(guard));
}

std::string step_words(const ClusterView& view, const Step& step) {
  const std::vector<NodeId>& members = step.steering.members;
  if (step.steering.kind == StepKind::kVote) return vote_words(view, members);
  const char* const drop = members.size() == 1 ? " is dropped" : " are dropped";
  return names_of(view, members) + (step.steering.kind == StepKind::kOut  ? " goes out"
                                    : step.steering.kind == StepKind::kIn ? " takes its share back"
                                                                          : drop);
}

std::string guard_words(const ClusterView& view, const Step& step) {
  if (step.held_by == Guard::kNone) return {};
  if (step.steering.kind == StepKind::kVote)
    return "the votes stay as they are: " + cause_of(view, step);
  const char* const what = step.steering.kind == StepKind::kOut  ? " does not go out: "
                           : step.steering.kind == StepKind::kIn ? " stays out: "
                                                                 : " cannot be dropped: ";
  return names_of(view, step.steering.members) + what + cause_of(view, step);
}

std::string guard_advice(const ClusterView& view, const Step& step, std::string_view peer) {
  const std::string add = "a new daemon with the cluster key and `--join " + shell_word(peer) + "`";
  switch (step.held_by) {
    case Guard::kNone:
      break;
    case Guard::kNever:
      return "`torc autopilot --out-after 15m` lets it";
    case Guard::kHold:
      return "`torc autopilot --resume` ends the hold";
    case Guard::kVoters:
    case Guard::kOutage:
    case Guard::kOwners:
    case Guard::kRackDown:
      return "start the members that are down; `torc status` names the command for lost ones";
    case Guard::kMembers:
      return "add a member: " + add;
    case Guard::kRacks: {
      const std::string& rack = view.topology().find(step.steering.members.front())->rack();
      return "add a member: " + add +
             (rack.empty() ? "" : " and `--rack " + shell_word(rack) + "`");
    }
    case Guard::kRoom:
      return "free space on " + names_of(view, step.culprits) + ", or add a member: " + add;
    case Guard::kUnfit:
      return "follow the condition of that member in `torc status`";
    case Guard::kTurn:
      return "wait: `torc migration --watch`";
  }
  return {};
}

}  // namespace torc::node

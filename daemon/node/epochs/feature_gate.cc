#include "daemon/node/epochs/feature_gate.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/needed_level.h"
#include "daemon/node/base/text.h"

namespace torc::node {

void FeatureGate::start() {
  runtime_.deadlines.set(runtime_.now.at + kInterval, *this, 0);
}

void FeatureGate::on_heard(const pb::Envelope& message) {
  if (message.has_join()) return;  // the JoinDesk tells a newcomer why not
  const FeatureLevel cluster = level_of(cluster_.view->topology());
  const bool is_too_old = level_of(message) < cluster;
  // The usual case: nothing is left to raise.
  const bool refuses_any = runtime_.conditions.holds(Symptom::kVersionTooOld);
  if (!is_too_old && cluster >= runtime_.config.feature_level && !refuses_any) return;
  if (cluster_.named_in_topology({message.from()}) != nullptr) {
    Heard& heard = heard_[{message.from()}];
    heard.level = level_of(message);
    heard.is_refused = is_too_old;
    if (is_too_old) heard.tell = Address::from_bytes(message.sender());
  }
}

std::optional<ErrorReply> FeatureGate::refusal(const Request& request) const {
  const FeatureLevel needed = needed_level(request);
  if (needed <= level_of(cluster_.view->topology())) return std::nullopt;
  std::vector<std::string> names = lacking(needed);
  if (names.empty()) {
    return ErrorReply{ErrorReply::kUnavailable,
                      "this command is new, and the members have yet to agree that all of them "
                      "support it: try again in some seconds"};
  }
  return ErrorReply{ErrorReply::kError,
                    "this command is new, and works once every member runs a version that has it: "
                    "upgrade or start " +
                        list_of(std::move(names))};
}

void FeatureGate::on_deadline(uint64_t /*cookie*/) {
  start();
  std::erase_if(heard_, [this](const auto& heard) {
    return cluster_.named_in_topology(heard.first) == nullptr;
  });
  raise();
  turn_away();
}

bool FeatureGate::waits_for(NodeId id) const {
  const pb::TopologyMember* const member = cluster_.named_in_topology(id);
  return cluster_.view->counts(id) ||
         (member != nullptr && membership::is_dataless(*member) && cluster_.is_live(id));
}

std::vector<std::string> FeatureGate::lacking(FeatureLevel level) const {
  std::vector<std::string> names;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (!waits_for(id)) continue;
    const auto heard = heard_.find(id);
    // One that is down may come back with its former program.
    const bool supports = id == cluster_.self
                              ? runtime_.config.feature_level >= level
                              : heard != heard_.end() && heard->second.level >= level &&
                                    cluster_.liveness_of(id) == membership::Liveness::kAlive;
    if (!supports) names.push_back(member.name());
  }
  return names;
}

void FeatureGate::raise() {
  const membership::Topology& topology = cluster_.view->topology();
  EpochChange::Raise raise{.level = runtime_.config.feature_level, .supporters = {cluster_.self}};
  for (const auto& [id, heard] : heard_) {
    if (!waits_for(id)) continue;
    raise.level = std::min(raise.level, heard.level);
    raise.supporters.insert(id);
  }
  if (raise.level <= level_of(topology) || !lacking(raise.level).empty()) {
    propose_at_.reset();
    return;
  }
  // The voters take turns, so that as a rule only the first one proposes.
  const std::vector<NodeId> voters = membership::voters(topology);
  const auto turn = std::ranges::find(voters, cluster_.self);
  if (turn == voters.end()) return;
  if (!propose_at_) propose_at_ = runtime_.now.at + 2 * kInterval * (turn - voters.begin());
  if (runtime_.now.at < *propose_at_) return;
  propose_at_ = runtime_.now.at + kProposalPatience;
  propose_({.change = {.raise = std::move(raise)}});
}

// A member was put back to an older program before the epoch with the new level had reached it.
void FeatureGate::turn_away() {
  std::vector<std::string> names;
  for (auto& [id, heard] : heard_) {
    if (const auto address = std::exchange(heard.tell, {})) keeper_.tell(*address);
    if (heard.is_refused) names.push_back(cluster_.name_of(id));
  }
  runtime_.conditions.set_names(Symptom::kVersionTooOld, std::move(names));
}

}  // namespace torc::node

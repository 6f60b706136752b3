#include "daemon/node/epochs/autopilot.h"

#include "daemon/node/epochs/autopilot_words.h"
#include "daemon/node/epochs/join_desk.h"

namespace torc::node {

Situation situation_of(const Runtime& runtime, const ClusterState& cluster, const TimeState& time,
                       const HealthState& health) {
  using State = MemberFacts::State;
  Situation situation{.now_ms = time.cluster_ms()};
  for (const pb::TopologyMember& member : cluster.view->topology().body().members()) {
    const NodeId id{member.id()};
    MemberFacts& facts = situation.members[id];
    const membership::MemberInfo* const heard = cluster.gossiped_about(id);
    if (heard != nullptr) facts.lasted = runtime.now.at - heard->since;
    if (!cluster.is_live(id)) {
      const bool is_unheard = cluster.may_live(id) && facts.lasted < JoinDesk::kUnheardMax;
      facts.state = is_unheard ? State::kSilent : State::kDown;
    } else if (cluster.liveness_of(id) != membership::Liveness::kAlive || !health.reaches(id)) {
      facts.state = State::kSilent;
    }
    if (const auto told = health.refusals.find(id); told != health.refusals.end()) {
      facts.unreadable = told->second.reads;
      facts.is_fit = told->second.is_reliable() && told->second.reads.empty();
    }
    if (const auto told = health.disks.find(id); told != health.disks.end())
      facts.disk = told->second;
    if (id == cluster.self) {
      facts.disk = {runtime.metrics.bytes, runtime.metrics.room_for_moves,
                    runtime.metrics.partition_sizes.large};
    }
  }
  return situation;
}

void Autopilot::on_deadline(uint64_t /*cookie*/) {
  runtime_.deadlines.set(runtime_.now.at + kInterval, *this, 0);
  const bool is_outside = cluster_.dismissal != nullptr || cluster_.is_forked;
  const std::optional<Step> step =
      is_outside ? std::nullopt
                 : next_step(*cluster_.view, situation_of(runtime_, cluster_, time_, health_));
  show(step);
  if (!step || !step->is_ready()) return propose_at_.reset();
  if (!propose_at_) propose_at_ = turn();
  if (!propose_at_ || runtime_.now.at < *propose_at_) return;
  propose_at_ = runtime_.now.at + kProposalPatience;
  runtime_.env.log(LogLevel::kInfo, "the autopilot proposes: " + step_words(*cluster_.view, *step));
  propose_({.change = {.steering = step->steering}});
}

void Autopilot::show(const std::optional<Step>& step) {
  if (!step || step->due_in > Duration(0) || step->held_by == Guard::kNone ||
      step->held_by == Guard::kNever) {
    return runtime_.conditions.clear(Symptom::kStepHeld);
  }
  const ClusterView& view = *cluster_.view;
  // All members give the same advice, so that the status shows it once.
  Address peer = runtime_.config.peer;
  for (const NodeId voter : membership::voters(view.topology())) {
    if (cluster_.is_live(voter)) peer = cluster_.address_of(voter);
  }
  runtime_.conditions.raise(
      Symptom::kStepHeld,
      {.detail = guard_words(view, *step), .advice = guard_advice(view, *step, peer.to_string())});
}

std::optional<Instant> Autopilot::turn() const {
  Instant at = runtime_.now.at;
  for (const NodeId voter : membership::voters(cluster_.view->topology())) {
    if (voter == cluster_.self) return at;
    if (cluster_.is_live(voter)) at += kTurn;
  }
  return std::nullopt;
}

}  // namespace torc::node

#include "daemon/node/epochs/epoch_proposer.h"

#include <algorithm>
#include <utility>

namespace torc::node {

using Kind = ProposalOutcome::Kind;

namespace {

// Nullopt when this daemon cannot use the topology.
std::optional<uint64_t> pin_of(const ClusterView& before, const membership::TopologyPtr& topology) {
  const auto view = ClusterView::build(topology);
  return view ? std::optional(plan_pin(before, **view)) : std::nullopt;
}

}  // namespace

void EpochProposer::propose(Proposal proposal) {
  const pb::TopologyMember* const self = cluster_.named_in_topology(cluster_.self);
  std::string wrong;
  Kind kind = Kind::kNotHere;
  if (keeper_.forked()) {
    wrong = kForkedWords;
    kind = Kind::kRefused;  // the others should not change the topology, either
  } else if (membership::is_dataless(*self)) {
    wrong = "this daemon is a member without data, and has no vote; ask another member";
  } else if (!membership::may_vote(*self)) {
    wrong = std::string("this daemon has no vote yet; ask another member. If all are lost, ") +
            (runtime_.config.repairs.empty() ? "torc salvage reads the keys that it has got"
                                             : "its folder lost-store may hold the keys") +
            " (docs/OPERATIONS.md)";
  } else if (proposals_.size() == kProposalsMax) {
    wrong = "too many changes wait on this daemon";
  }
  if (!wrong.empty()) {
    outcomes_.push_back({.id = proposal.id, .kind = kind, .words = std::move(wrong)});
    return;
  }
  const Instant until = runtime_.now.at + proposal.patience;
  // When a majority is lost, no other proposal can finish.
  const bool is_force = proposal.change.steps.force;
  if (is_force && run_ == Run::kProposal && proposals_.front().proposal.id == 0) {
    run_ = Run::kFinishing;
  }
  const bool goes_first = is_force && run_ != Run::kProposal;
  proposals_.insert(goes_first ? proposals_.begin() : proposals_.end(),
                    {std::move(proposal), until});
  advance();
}

void EpochProposer::on_join(const pb::Envelope& message) {
  joins_.on_join(message, runtime_.conditions.sentence(Symptom::kAgreementStuck));
}

// ---- Proposing ----

void EpochProposer::advance() {
  if (run_ != Run::kNone && !agreement_.is_running()) run_ = Run::kNone;
  give_way_to_force();
  drop_stale_joins();
  if (run_ == Run::kNone && agreement_.may_propose()) begin_proposal();
  if (run_ == Run::kNone && agreement_.may_propose() && joins_.has_any() &&
      joins_.window_is_over()) {
    begin_joins();
  }
  look_later();
}

void EpochProposer::give_way_to_force() {
  const bool in_the_way = run_ != Run::kNone && run_ != Run::kProposal;
  if (!in_the_way || proposals_.empty() || !proposals_.front().proposal.change.steps.force) return;
  (void)agreement_.withdraw();
  if (!agreement_.is_running()) run_ = Run::kNone;
}

void EpochProposer::drop_stale_joins() {
  if (!joins_.has_any() || (run_ == Run::kJoins && agreement_.own_is_out())) return;
  std::string why = liveness_objection(cluster_, joins_.change());
  if (joins_.has_silent()) why = "no majority of the members has agreed yet";
  if (why.empty()) return;
  joins_.drop_all(why);
  if (run_ != Run::kJoins) return;
  (void)agreement_.withdraw();
  run_ = agreement_.is_running() ? Run::kFinishing : Run::kNone;
  show_what_is_stuck();
}

SealedTopology EpochProposer::make(const EpochChange& change) const {
  std::string objection = liveness_objection(cluster_, change);
  if (!objection.empty()) return std::unexpected(std::move(objection));
  EpochChange informed = change;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    if (!cluster_.is_live({member.id()})) informed.down.insert({member.id()});
  }
  return next_epoch(*cluster_.view, informed);
}

void EpochProposer::begin_proposal() {
  while (!proposals_.empty()) {
    const Proposal& first = proposals_.front().proposal;
    auto topology = make(first.change);
    if (!topology) {
      conclude(0, Kind::kRefused, topology.error());
    } else if (first.plan && *first.plan != pin_of(*cluster_.view, *topology)) {
      conclude(0, Kind::kPlanChanged, "the topology has moved on");
    } else {
      return begin(Run::kProposal, *std::move(topology));
    }
  }
}

void EpochProposer::begin_joins() {
  auto topology = make(joins_.change());
  if (topology) return begin(Run::kJoins, *std::move(topology));
  joins_.drop_all(topology.error());
}

void EpochProposer::begin(Run run, membership::TopologyPtr topology) {
  run_ = run;
  run_since_ = runtime_.now.at;
  own_epoch_ = cluster_.view->epoch() + 1;
  own_digest_ = topology != nullptr ? topology->digest() : 0;
  agreement_.propose(std::move(topology));
}

// ---- Outcomes ----

void EpochProposer::on_view_changed() {
  const ClusterView& view = *cluster_.view;
  if (std::exchange(run_, Run::kNone) == Run::kProposal) conclude_proposal();
  if (agreement_.decided_digest() == view.digest()) {
    for (const pb::TopologyMember& member : view.topology().body().members()) {
      const NodeId id{member.id()};
      if (id != cluster_.self) keeper_.tell(cluster_.address_of(id));
    }
  }
  finish_at_.reset();
  show_what_is_stuck();
  if (std::exchange(layout_epoch_, view.layout_epoch()) != view.layout_epoch())
    joins_.on_view_changed();
  advance();
}

void EpochProposer::on_dismissed(const membership::Topology& topology) {
  if (run_ != Run::kProposal || topology.digest() != own_digest_) return;
  conclude(0, Kind::kDecided, {}, own_epoch_);
  run_ = Run::kFinishing;
}

// The first proposal was being voted on, and its epoch has been decided.
void EpochProposer::conclude_proposal() {
  const ClusterView& view = *cluster_.view;
  const bool is_next = view.epoch() == own_epoch_;
  const bool is_after_next = view.epoch() == own_epoch_ + 1;
  const uint64_t decided = is_next         ? view.digest()
                           : is_after_next ? view.topology().body().previous_digest()
                                           : 0;
  if (decided != 0 && decided == own_digest_) {
    conclude(0, Kind::kDecided, {}, own_epoch_);
  } else if (decided == 0 && agreement_.own_is_out()) {
    conclude(0, Kind::kUnknown,
             "several epochs were decided meanwhile, and one of them may contain this change");
  }
  // Otherwise another record won, and this change is proposed again on top of it.
}

void EpochProposer::conclude(size_t which, Kind kind, std::string words, uint64_t epoch) {
  outcomes_.push_back({.id = proposals_[which].proposal.id,
                       .kind = kind,
                       .epoch = epoch,
                       .words = std::move(words)});
  proposals_.erase(proposals_.begin() + static_cast<ptrdiff_t>(which));
}

// ---- Time limits ----

void EpochProposer::on_deadline(uint64_t cookie) {
  if (cookie == kWindowTimer) {
    joins_.on_window_over();
    return advance();
  }
  look_timer_ = 0;
  look();
  advance();
}

void EpochProposer::look_later() {
  const bool idle = run_ == Run::kNone && proposals_.empty() && !agreement_.is_unfinished() &&
                    !(keeper_.forked() && joins_.has_any());
  if (idle || look_timer_ != 0) return;
  Instant at = runtime_.now.at + kLookInterval;
  for (const Waiting& waiting : proposals_) at = std::min(at, waiting.until);
  look_timer_ = runtime_.deadlines.set(at, *this, kLookTimer);
}

void EpochProposer::look() {
  expire_proposals();
  finish_what_others_began();
  show_what_is_stuck();
}

void EpochProposer::expire_proposals() {
  for (size_t i = 0; i < proposals_.size();) {
    if (runtime_.now.at < proposals_[i].until) {
      ++i;
      continue;
    }
    std::string missing = who_is_missing();
    if (agreement_.abstains()) missing = "this daemon abstains until the next epoch";
    if (keeper_.forked()) missing = kForkedWords;
    if (missing.empty() && disk_.is_doubtful) {
      missing =
          "this daemon does not vote while its disk is in doubt; if the others are lost: "
          "torc accept-loss " +
          cluster_.name_of(cluster_.self);
    }
    if (missing.empty()) missing = "other changes were decided first, repeatedly";
    // Only the first proposal can have been sent to voters.
    const bool is_running = i == 0 && run_ == Run::kProposal;
    const bool is_out = is_running && agreement_.own_is_out();
    if (is_running && !is_out) (void)agreement_.withdraw();
    if (!is_out) {
      conclude(i, Kind::kNoMajority,
               "nothing has changed: no majority of the members has agreed: " + missing);
    } else {
      conclude(i, Kind::kUnknown,
               "it was proposed, and no majority is known to have agreed: " + missing);
    }
    // What the voters were asked to accept is brought to its end. It may be decided already, and be
    // stored now.
    if (is_running) {
      run_ = agreement_.is_running() ? Run::kFinishing : Run::kNone;
    }
  }
}

void EpochProposer::finish_what_others_began() {
  if (!agreement_.is_unfinished() || !agreement_.may_propose()) {
    finish_at_.reset();
    return;
  }
  if (!finish_at_) {
    finish_at_ =
        runtime_.now.at + kFinishAfter + kFinishStep * static_cast<int64_t>(voters_before_self());
  }
  if (runtime_.now.at < *finish_at_) return;
  // A flush that only its dead proposer has accepted would delete all that is written until that
  // one returns. So a flush of nothing takes its epoch.
  const EpochChange nothing{.flush = EpochChange::Flush{.epoch = cluster_.view->epoch()}};
  begin(Run::kFinishing, agreement_.must_end() ? make(nothing).value_or(nullptr) : nullptr);
}

size_t EpochProposer::voters_before_self() const {
  size_t count = 0;
  for (const NodeId voter : membership::voters(cluster_.view->topology())) {
    if (voter == cluster_.self) break;
    count += cluster_.liveness_of(voter) == membership::Liveness::kAlive;
  }
  return count;
}

void EpochProposer::show_what_is_stuck() {
  if (run_ != Run::kNone && agreement_.is_running() && !keeper_.forked() &&
      runtime_.now.at - run_since_ >= kStuckAfter) {
    runtime_.conditions.raise(
        Symptom::kAgreementStuck,
        {.detail = std::to_string(own_epoch_) + " is stuck: " + who_is_missing()});
  } else {
    runtime_.conditions.clear(Symptom::kAgreementStuck);
  }
}

std::string EpochProposer::who_is_missing() const {
  // It stores its own promise before it asks the others.
  if (disk_.is_disk_stuck()) return "waits for the disk of " + runtime_.config.name;
  const std::string who = agreement_.is_running() ? agreement_.holdouts() : "";
  return who.empty() ? "" : "waits for " + who;
}

}  // namespace torc::node

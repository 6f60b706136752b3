// An Attempt as a member of a WriteGroup.
#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/coordinator/attempt.h"

namespace torc::node {

void Attempt::begin_in(std::shared_ptr<WriteGroup> group) {
  mode_ = Mode::kWrite;
  group_ = std::move(group);
  begin();
}

void Attempt::note_group() {
  if (group_->is_due() && !std::exchange(group_->is_noted, true))
    context_.due_groups.push_back(group_);
}

void Attempt::give_way(uint32_t place) {
  group_->cut = std::min(group_->cut, place);
  note_group();
}

void Attempt::hold(Run run) {
  for (size_t i = 0; i < taken_; ++i) {
    const uint32_t place = commands_[i].place;
    if (i == run.outcomes.size() || run.outcomes[i].is_obstructed()) return give_way(place);
    // Messages leave as their keys are stored, which is in any order.
    const auto* const done = std::get_if<AtomicReply>(&*run.outcomes[i].reply);
    if (done != nullptr && done->outcome.publications_size() > 0) give_way(place + 1);
  }
  held_run_ = std::move(run);
  stage_ = Stage::kHolding;
  ++group_->holding;
  wake_after(kResendAfter);
  note_group();
}

void Attempt::stop_holding() {
  if (stage_ != Stage::kHolding) return;
  stage_ = Stage::kAsking;
  --group_->holding;
}

void Attempt::leave_group() {
  if (group_ == nullptr) return;
  stop_holding();
  --group_->members;
  note_group();
  group_.reset();
}

void Attempt::cut_group(uint32_t size, bool goes_alone) {
  const auto taken = std::span(commands_).first(taken_);
  const auto kept = static_cast<size_t>(std::ranges::lower_bound(taken, size, {}, &Command::place) -
                                        taken.begin());
  if (kept == taken_ && !goes_alone) return;
  for (Command& command : taken.subspan(kept)) deliver(command, {.way = Outcome::Way::kReturned});
  if (kept == 0) return end(taken_);
  context_.commands -= taken_ - kept;
  commands_.erase(commands_.begin() + static_cast<std::ptrdiff_t>(kept),
                  commands_.begin() + static_cast<std::ptrdiff_t>(taken_));
  early_ = taken_ = kept;
  if (goes_alone) {
    leave_group();
    return start_round();
  }
  stop_holding();
  stop_running();
  advance();
}

void Attempt::store_held() {
  assert(is_holding() && group_->holding == group_->members);
  leave_group();
  hold_ = ballot_.hlc;
  held_by_ = round_.answered;
  take_run(std::move(held_run_));
}

bool Attempt::has_kept_hold() {
  if (hold_ == 0 || !runtime_.keeps(Rule::kRetryUnderHold)) return true;
  ReplicaSet holders = 0;
  for (const NodeId member : holders_) {
    if (const auto owner = round_.index_of(member)) holders |= 1u << *owner;
  }
  return round_.majority().of_old().is_met_by(holders);
}

// A large value can outlast the time for which readers doubt an owner that has restarted.
ReplicaSet Attempt::doubted_holders() const {
  const bool is_doubt_over = held_by_ != 0 && runtime_.keeps(Rule::kDoubtRestarted) &&
                             now() - began_ > request_timeout(*context_.cluster.view);
  return is_doubt_over ? held_by_ & ~round_.answered : 0;
}

void Attempt::fail_in_order() {
  fail({ErrorReply::kTimeout, "other commands have passed its pipeline on this key"});
}

}  // namespace torc::node

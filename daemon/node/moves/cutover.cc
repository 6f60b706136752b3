#include "daemon/node/moves/cutover.h"

#include <algorithm>
#include <utility>

#include "daemon/node/moves/copy_rules.h"

namespace torc::node {

void Cutover::on_view_changed() {
  const ClusterView& view = *cluster_.view;
  proposed_until_ = {};
  ready_at_.reset();
  if (view.transition_id() != transition_) {
    transition_ = view.transition_id();
    copied_.clear();
    moving_ = view.unsettled_count();
    runtime_.deadlines.cancel(std::exchange(timer_, 0));
  }
  if (transition_ != 0) look();
}

void Cutover::on_progress(const pb::Envelope& message) {
  const pb::CopyProgress& progress = message.copy_progress();
  note({message.from()}, progress.transition(),
       PartitionSet(progress.copied(), cluster_.view->partitions()));
}

void Cutover::note(NodeId member, uint64_t transition, const PartitionSet& copied) {
  if (transition == 0 || transition != transition_) return;
  if (cluster_.named_in_topology(member) == nullptr) return;
  PartitionSet& known =
      copied_.try_emplace(member, PartitionSet(cluster_.view->partitions())).first->second;
  const PartitionSet before = known;
  known.insert(copied);
  if (known != before) look();
}

PartitionSet Cutover::ready() const {
  const ClusterView& view = *cluster_.view;
  PartitionSet ready(view.partitions());
  for (uint32_t partition = 0; partition < view.partitions(); ++partition) {
    if (view.is_settled(partition)) continue;
    const Move move{view.owners(partition), view.next_owners(partition)};
    const bool is_whole = std::ranges::all_of(move.to, [&](NodeId member) {
      if (!must_copy(move, member)) return true;
      const auto copied = copied_.find(member);
      return copied != copied_.end() && copied->second.contains(partition);
    });
    if (is_whole) ready.insert(partition);
  }
  return ready;
}

Duration Cutover::turn() const {
  Duration wait(0);
  for (const NodeId voter : membership::voters(cluster_.view->topology())) {
    if (voter == cluster_.self) return wait;
    if (cluster_.liveness_of(voter) == membership::Liveness::kAlive) wait += kStep;
  }
  return kNever - Instant{};  // it has no vote
}

void Cutover::look() {
  runtime_.deadlines.cancel(timer_);
  timer_ = runtime_.deadlines.set(runtime_.now.at + kLookInterval, *this, 0);
  const PartitionSet settled = ready();
  const uint32_t count = settled.size();
  if (count == 0) return;
  const Instant now = runtime_.now.at;
  if (!ready_at_) ready_at_ = now;
  if (now < proposed_until_) return;
  const bool is_rest = count == cluster_.view->unsettled_count();
  const bool is_enough = is_rest || count >= moving_ / kShare || now - *ready_at_ >= kWait;
  if (!is_enough || now - *ready_at_ < turn()) return;
  proposed_until_ = now + kPatience;
  EpochChange change;
  change.transition = transition_;
  change.copied = settled;
  propose_({.id = 0, .change = std::move(change), .patience = kPatience});
}

void Cutover::on_deadline(uint64_t /*cookie*/) {
  timer_ = 0;
  look();
}

}  // namespace torc::node

// How an AtomicRound gets promises, and the newest record. A large value crosses the network only
// if the leader lacks it.
#include <algorithm>
#include <utility>

#include "daemon/node/atomic/atomic_round.h"
#include "storage/reconcile.h"

namespace torc::node {

using storage::RecordView;

bool AtomicRound::call() {
  const auto hlc = services().clock.mint();
  if (!hlc) return false;
  work_.lead.emplace();
  work_.lead->ballot = {*hlc, context().self};
  work_.lead->epoch = epoch();
  prepare();
  return true;
}

void AtomicRound::prepare() {
  work_.lead->record.clear();
  work_.lead->purged = 0;
  work_.lead->closed = UINT64_MAX;
  work_.lead->claimed_until.reset();
  work_.lead->known = 0;
  work_.lead->plain.clear();
  expiry_floor_ = 0;
  holders_ = 0;
  summaries_.clear();
  const auto self = index_of(context().self);
  whole_ = self && is_compared(*self) ? 1u << *self : ~ReplicaSet{0};
  replies_ = QuorumTally(majority());
  ask_.mutable_read()->set_ballot(work_.lead->ballot.hlc);
  // Else plain writes could keep the key from ever becoming atomic.
  ask_.mutable_read()->set_yields(!has_proposed_);
  stage_ = Stage::kPreparing;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (reachable(i)) ask(i);
  }
}

void AtomicRound::ask(uint32_t index) {
  if (summaries_.contains(index)) return;
  ask_.mutable_read()->set_summary((whole_ >> index & 1) == 0);
  if (send_read(index, ask_) == pb::PROMISED) note_failure(index, pb::PROMISED);
}

void AtomicRound::on_read_outcome(NodeId from, ReadOutcome outcome) {
  const auto index = index_of(from);
  if (!index) return;
  if (stage_ == Stage::kAccepting && is_claiming_) note_late_promise(*index, outcome);
  if (stage_ != Stage::kPreparing && !is_self(*index)) return;
  if (outcome.left_out > 0 && (whole_ >> *index & 1) != 0) return;  // a repeated summary
  heard_from(*index);
  if (stage_ != Stage::kPreparing) {
    // The others were quicker than this daemon's disk, and its write has waited for this read.
    if (stage_ == Stage::kAccepting) write(*index);
    return advance();
  }
  const auto record = RecordView::parse(outcome.record);
  if (outcome.status == pb::OK && record) {
    if (record->version && !record->ballot) {
      const ExpiryClock& expiry = services().expiry;
      work_.lead->plain.push_back({record->is_live(expiry.past_at(expiry.now_for(partition()))),
                                   record->version, record->expiry.version.hlc});
      if (outcome.replaced.version) work_.lead->plain.push_back(outcome.replaced);
    }
    if (outcome.left_out > 0 && is_compared(*index)) {
      summaries_[*index] = std::move(outcome);
    } else {
      join_in(*index, std::move(outcome.record));
      count_promise(*index, outcome);
    }
  } else if (outcome.status == pb::OK || !note_refusal(*index, outcome.status, outcome.epoch)) {
    note_failure(*index, outcome.status == pb::OK ? pb::STORAGE_ERROR : outcome.status);
    if (outcome.status == pb::PROMISED) context().observe(outcome.promised);
  }
  advance();
}

void AtomicRound::count_promise(uint32_t index, const ReadOutcome& outcome) {
  work_.lead->known |= 1u << index;
  work_.lead->purged = std::max(work_.lead->purged, outcome.closed);
  work_.lead->closed = std::min(work_.lead->closed, outcome.closed);
  expiry_floor_ = std::max(expiry_floor_, outcome.expiry_floor);
  replies_.agree(index);
}

void AtomicRound::use_summaries() {
  if (summaries_.empty() || waits_for_room()) return;
  const uint32_t self = *index_of(context().self);
  if (is_awaited(self) && silence_of(self) < kReadWaitMax) return;
  for (const auto& [index, summary] : std::exchange(summaries_, {})) {
    if (summary.is_summary_of(work_.lead->record)) {
      holders_ |= 1u << index;
      count_promise(index, summary);
    } else {
      whole_ |= 1u << index;
    }
  }
  // The others may be enough.
  if (replies_.state() == QuorumTally::State::kMet && differing_ == 0) return;
  const ReplicaSet unasked = whole_ & ~awaited() & ~replies_.agreed_set() & ~replies_.failed_set();
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((unasked >> i & 1) != 0) ask(i);
  }
}

void AtomicRound::join_in(uint32_t index, std::string record) {
  if (!is_compared(index)) return;
  std::string& base = work_.lead->record;
  const uint32_t bit = 1u << index;
  if (record == base) {
    holders_ |= bit;
    return;
  }
  if (base.empty()) {
    holders_ = bit;
    base = std::move(record);
    return;
  }
  std::string siblings;
  std::string joined = storage::encode(
      storage::join(*RecordView::parse(base), *RecordView::parse(record), siblings));
  if (joined != base) holders_ = joined == record ? bit : 0;
  base = std::move(joined);
}

}  // namespace torc::node

// How an AtomicRound claims a plain key. Until then owners can forget their promises, or let them
// give way, and take plain writes. None of those that was acknowledged may be lost.
#include <algorithm>

#include "daemon/node/atomic/atomic_round.h"
#include "storage/reconcile.h"

namespace torc::node {

using storage::RecordView;

void AtomicRound::claim(const RecordView& base) {
  RecordView claimed = base;
  if (!base.version) {
    // One owner is enough to spread it, and the others may have taken any write by then.
    claimed.version = storage::kNeverWritten;
    claimed.tombstone = true;
  }
  claimed.claimed_at = std::max(base.claimed_at, work_.lead->ballot.hlc);
  is_claiming_ = true;
  std::string siblings;
  propose(storage::join(claimed, {}, siblings));  // without an expiry that is dead
}

void AtomicRound::note_late_promise(uint32_t index, const ReadOutcome& outcome) {
  const auto held = RecordView::parse(outcome.record);
  if (outcome.status != pb::OK || !held) return;
  const RecordView base = *RecordView::parse(work_.lead->record);
  std::string siblings;
  RecordView joined = storage::join(base, *held, siblings);
  joined.claimed_at = base.claimed_at;
  (joined == base ? work_.lead->known : differing_) |= 1u << index;
}

// An owner can have taken a plain write before its promise, and another one after its own.
bool AtomicRound::counts(uint32_t index) const {
  return !is_claiming_ || (work_.lead->known >> index & 1) != 0;
}

}  // namespace torc::node

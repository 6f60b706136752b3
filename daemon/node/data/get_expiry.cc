// How a GetOperation finds out whether what it read has expired (expiry_clock.h).
#include <cassert>

#include "daemon/node/data/get_operation.h"

namespace torc::node {

using storage::RecordView;

uint64_t GetOperation::expires_at() const {
  const auto record = RecordView::parse(read_);
  assert(record.has_value());
  return record->expires_at();
}

GetOperation::Expiry GetOperation::judge_expiry() const {
  const uint64_t expiry = expires_at();
  Expiry judged;
  ReplicaSet reached = 0;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (!replies_.agreed(i)) continue;
    if (expiry_times_[i] >= expiry) reached |= 1u << i;
    if (expiry_floors_[i] >= expiry) {
      judged.past |= 1u << i;
    } else if (expiry_times_[i] != 0 && expiry_times_[i] < expiry) {
      judged.ahead |= 1u << i;
    }
  }
  // A weak guess does not overrule an owner that knows the time.
  if ((reached & ~weak_times_) != 0) judged.ahead &= ~weak_times_;
  return judged;
}

bool GetOperation::expiry_is_settled() const {
  if (expires_at() == 0) return true;
  if (!services().expiry.now_ms()) return false;
  const Expiry judged = judge_expiry();
  return majority().is_met_by(judged.past) || majority().is_blocked_by(judged.ahead);
}

bool GetOperation::needs_leader() const {
  if (wanted_ == ValueKind::kCausal) return false;
  const auto record = RecordView::parse(read_);
  if (record->expires_at() == 0) return false;
  // Owners that run an older version do not say it.
  if (!is_atomic_ && !record->ballot) return false;
  return majority().is_met_by(judge_expiry().past) && context().keeps(Rule::kEndByLeader);
}

void GetOperation::ask_expiry() {
  const ReplicaSet past = judge_expiry().past;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((past >> i & 1) == 0 && reachable(i)) ask(i, false);
  }
}

}  // namespace torc::node

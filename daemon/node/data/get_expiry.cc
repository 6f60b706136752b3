// How a GetOperation finds out whether what it read has expired (expiry_clock.h).
#include <bit>
#include <optional>

#include "daemon/node/data/get_operation.h"

namespace torc::node {

using storage::RecordView;

GetOperation::Expiry GetOperation::judge_expiry() const {
  Expiry judged;
  ReplicaSet reached = 0;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (!replies_.agreed(i)) continue;
    if (expiry_times_[i] >= expires_at_) reached |= 1u << i;
    if (expiry_floors_[i] >= expires_at_) {
      judged.past |= 1u << i;
    } else if (expiry_times_[i] != 0 && expiry_times_[i] < expires_at_) {
      judged.ahead |= 1u << i;
    }
  }
  if (weak_times_ == 0) return judged;
  // A weak guess may be one wrong clock. It counts only with a second one, and overrules no daemon
  // that knows the time.
  const std::optional<uint64_t> own = services().expiry.now_ms();
  const bool is_own_ahead = own && *own < expires_at_;
  const auto self = index_of(context().self);
  const ReplicaSet others = judged.ahead & ~(self ? 1u << *self : 0);
  const bool has_second = std::popcount(others) + is_own_ahead > 1;
  const bool is_overruled =
      (reached & ~weak_times_) != 0 || (services().expiry.may_end_keys() && !is_own_ahead);
  if (!has_second || is_overruled) judged.ahead &= ~weak_times_;
  return judged;
}

bool GetOperation::expiry_is_settled() const {
  if (expires_at_ == 0) return true;
  if (!services().expiry.now_ms()) return false;
  const Expiry judged = judge_expiry();
  return majority().is_met_by(judged.past) || majority().is_blocked_by(judged.ahead);
}

bool GetOperation::needs_leader() const {
  if (wanted_ == ValueKind::kCausal || expires_at_ == 0) return false;
  // Owners that run an older version do not say it.
  if (!is_atomic_ && !RecordView::parse(read_)->ballot) return false;
  return majority().is_met_by(judge_expiry().past) && context().keeps(Rule::kEndByLeader);
}

void GetOperation::ask_expiry() {
  const ReplicaSet past = judge_expiry().past;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((past >> i & 1) == 0 && reachable(i)) ask(i, false);
  }
}

}  // namespace torc::node

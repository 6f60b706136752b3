// How a PutOperation finds out whether its deletion has removed a value.
#include <optional>
#include <utility>

#include "daemon/node/data/put_operation.h"

namespace torc::node {

void PutOperation::note_before(const MergeOutcome& outcome) {
  // A record of an earlier attempt is this request's own.
  const Replaced& found = outcome.before;
  const bool is_own = found.version.node == context().self && found.version >= first_version_;
  const std::pair before{found.version, found.expiry};
  if (is_own || !found.version || before < before_) return;
  // An owner that does not know the time takes every value for alive.
  existed_ = found.existed && (existed_ || before > before_);
  before_ = before;
  before_expires_at_ = found.expires_at;
}

bool PutOperation::has_existed() const {
  const auto now = before_expires_at_ == 0 ? std::nullopt : services().expiry.now_for(partition());
  return now ? before_expires_at_ > *now : existed_;  // the time of one owner may be ahead
}

bool PutOperation::waits_for_time() const {
  return existed_ && !is_handoff_ && services().expiry.cannot_tell(before_expires_at_) &&
         !context().has_no_time && age() + kRetryDelayMax < time_limit() &&
         level_.kind != Level::kSloppy && majority().is_met_by(tally_.agreed_set());
}

}  // namespace torc::node

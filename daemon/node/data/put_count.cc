// How a PutOperation finds out whether its deletion has removed a value.
#include <algorithm>
#include <optional>

#include "daemon/node/data/put_operation.h"

namespace torc::node {

void PutOperation::note_before(const MergeOutcome& outcome) {
  // A record of an earlier attempt is this request's own.
  const Replaced& found = outcome.before;
  const bool is_own = found.version.node == context().self && found.version >= first_version_;
  if (!is_own && found.version) before_.join(found);
  past_ms_ = std::max(past_ms_, services().expiry.past_by(outcome.expiry_floor, partition()));
}

bool PutOperation::has_existed() const {
  const auto now = before_.expires_at == 0 ? std::nullopt : services().expiry.now_for(partition());
  // The time of one owner may be far ahead.
  return now ? before_.expires_at > std::max(*now, past_ms_) : before_.existed;
}

bool PutOperation::waits_for_time() const {
  return before_.existed && !is_handoff_ && services().expiry.cannot_tell(before_.expires_at) &&
         !context().has_no_time && age() + kRetryDelayMax < time_limit() &&
         level_.kind != Level::kSloppy && majority().is_met_by(tally_.agreed_set());
}

}  // namespace torc::node

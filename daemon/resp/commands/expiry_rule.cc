#include "daemon/resp/commands/expiry_rule.h"

namespace torc::resp {

bool ExpiryRule::allows(const node::GetReply& read, const node::PutRequest& put) const {
  const bool expires = read.expires_at_ms != 0;
  if (if_none && expires) return false;
  if (if_some && !expires) return false;
  if (!if_later && !if_earlier) return true;
  if (!expires) return if_earlier;
  // The sum cannot overflow: see node::kExpiryMsMax.
  const int64_t at_ms = put.expires_at_ms ? *put.expires_at_ms : read.now_ms + *put.expires_in_ms;
  return if_later ? at_ms > read.expires_at_ms : at_ms < read.expires_at_ms;
}

}  // namespace torc::resp

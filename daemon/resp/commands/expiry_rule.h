// ExpiryRule: the conditions NX XX GT LT of EXPIRE and its kin, judged by what a read has found. A
// key that never expires counts as one that lives for ever. Pure.
#pragma once

#include "daemon/node/base/request.h"

namespace torc::resp {

// The value expires, and the daemon cannot tell in how much time.
inline bool lacks_time(const node::GetReply& read) {
  return read.found && read.expires_at_ms != 0 && read.now_ms == 0;
}

struct ExpiryRule {
  bool if_none = false;     // NX: it does not expire yet
  bool if_some = false;     // XX, PERSIST: it does
  bool if_later = false;    // GT: the new expiry is later
  bool if_earlier = false;  // LT: earlier

  // Whether it compares a time from now, and the read does not tell when now is.
  bool is_undecided(const node::GetReply& read, const node::PutRequest& put) const {
    return (if_later || if_earlier) && put.expires_in_ms && lacks_time(read);
  }
  // REQUIRES: the read has found a value; with if_later and if_earlier the put names an expiry.
  bool allows(const node::GetReply& read, const node::PutRequest& put) const;
};

}  // namespace torc::resp

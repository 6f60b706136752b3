// From when a PutOperation counts the lifetime of its value.
#include "daemon/node/data/put_operation.h"

namespace torc::node {

bool PutOperation::prepare() {
  if (!expires_in_ms_ || counted_from_ != 0) return true;
  if (*expires_in_ms_ <= 0) {  // it only ends the key, whatever the time is
    expires_at_ = expiry_in(*expires_in_ms_, 0);
    return true;
  }
  if (context().refuses_lifetimes()) {
    give_up();
    return false;
  }
  const ExpiryClock& expiry = services().expiry;
  const auto now = expiry.now_for(partition());
  if (!now || expiry.has_just_woken() || expiry.may_be_behind(partition())) return false;
  counted_from_ = *now;
  expires_at_ = expiry_in(*expires_in_ms_, *now);
  return true;
}

bool PutOperation::begins_lifetime_anew() {
  if (counted_from_ == 0 || !services().expiry.was_behind(counted_from_, age())) return false;
  counted_from_ = 0;
  may_have_ended_ |= may_be_taken();
  make_anew();
  return true;
}

}  // namespace torc::node

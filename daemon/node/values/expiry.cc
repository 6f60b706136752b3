#include "daemon/node/values/expiry.h"

#include <cassert>
#include <utility>

#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

uint64_t Expiry::time_in(const Keyspace& keyspace) const {
  if (in_ms) return expiry_in(*in_ms, keyspace.now_ms + keyspace.margin_ms);
  return at_ms ? expiry_at(*at_ms) : 0;
}

void set_expiry(Key& key, const Expiry& expiry, Keyspace& keyspace) {
  assert(key.state.value);
  key.is_written = true;
  const uint64_t time = expiry.time_in(keyspace);
  if (std::exchange(key.state.expires_at_ms, time) == time || time == 0) return;
  keyspace.has_read_time |= expiry.at_ms.has_value();
  keyspace.has_begun_lifetime |= expiry.in_ms.value_or(0) > 0;
  // The value is removed at once, or the later steps would still find it.
  if (time <= keyspace.now_ms) key.state = {};
}

}  // namespace torc::node

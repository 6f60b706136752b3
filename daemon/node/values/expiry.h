// Expiry: when a command has a key expire, and what that does to the key. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "daemon/node/values/keyspace.h"

namespace torc::node {

// The longest time from now on, in milliseconds. Leaves room for the time that it is added to.
constexpr int64_t kExpiryMsMax = INT64_MAX - (int64_t{1} << 42);

// At most one of the two; neither: never.
struct Expiry {
  std::optional<int64_t> in_ms{};
  std::optional<int64_t> at_ms{};  // since the Unix epoch

  bool is_never() const { return !in_ms && !at_ms; }
  // As KeyState::expires_at_ms.
  uint64_t time_in(const Keyspace& keyspace) const;
};

// A time that has passed deletes the key. REQUIRES: it has a value.
void set_expiry(Key& key, const Expiry& expiry, Keyspace& keyspace);

}  // namespace torc::node

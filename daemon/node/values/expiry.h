// Expiry: when a command has a key expire, and what that does to the key. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "daemon/node/values/keyspace.h"

namespace torc::node {

// This is the longest lifetime, in milliseconds. It leaves room for adding the present time.
constexpr int64_t kExpiryMsMax = INT64_MAX - (int64_t{1} << 42);

// At most one of the two members is set. If neither is, the key never expires.
struct Expiry {
  std::optional<int64_t> in_ms{};
  std::optional<int64_t> at_ms{};  // This counts from the Unix epoch.

  bool is_never() const { return !in_ms && !at_ms; }
  // Returns the time in the form of KeyState::expires_at_ms.
  uint64_t time_in(const Keyspace& keyspace) const;
};

// Sets the key's expiry. A time that has passed deletes the key. REQUIRES: the key has a value.
void set_expiry(Key& key, const Expiry& expiry, Keyspace& keyspace);

}  // namespace torc::node

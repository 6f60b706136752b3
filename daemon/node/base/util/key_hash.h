// KeyHash: the hash of clients' keys in tables that outlast a request. If clients knew it, they
// could choose keys that slow a table down. So the shell sets a random seed before there is any
// table; in tests it is 0. Pure otherwise.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "placement/hash.h"

namespace torc::node {

struct KeyHash {
  static inline uint64_t seed = 0;
  size_t operator()(std::string_view key) const { return placement::hash_bytes(key, seed); }
};

}  // namespace torc::node

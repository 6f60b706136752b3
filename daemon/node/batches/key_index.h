// KeyIndex: the places of the keys in a batch that is still open. It remembers one place for each
// part of a hash, so it can miss a key; that only costs an entry. A plain value.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "daemon/node/base/key_hash.h"
#include "daemon/node/batches/flat_entries.h"

namespace torc::node {

class KeyIndex {
 public:
  // Where the key may stand. It is never cleared, so the caller compares, and sets it if it is not.
  uint8_t& place_of(std::string_view key) { return places_[KeyHash()(key) % places_.size()]; }

 private:
  static_assert(kBatchKeysMax <= 256);
  std::array<uint8_t, 16 * kBatchKeysMax> places_{};
};

}  // namespace torc::node

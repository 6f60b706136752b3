// The value under the key of a decision (placed_keys.h): the keys that have the transaction's
// intents, as a flat collection. That alone means commit, and no value means abort. Behind a mark
// it is *undecided*: the transaction has committed if each of these keys has its intent. Pure.
#pragma once

#include <string_view>

#include "storage/keys/placed_keys.h"
#include "storage/types/collection.h"

namespace torc::storage {

// No collection has so many elements.
constexpr std::string_view kUndecidedMark = "\xff\xff\xff\xff";

inline bool is_undecided(std::string_view key, std::string_view value) {
  return is_decision_key(key) && value.starts_with(kUndecidedMark);
}

inline Elements keys_of_decision(std::string_view value) {
  if (value.starts_with(kUndecidedMark)) value.remove_prefix(kUndecidedMark.size());
  return decode_collection(value).value_or(Elements());
}

}  // namespace torc::storage

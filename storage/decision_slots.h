// The reserved keys that hold the decisions on transactions (daemon/node/transactions/README.md).
#pragma once

#include <cstdint>
#include <string>

#include "storage/key_codec.h"

namespace torc::storage {

constexpr uint32_t kSlots = 1024;

inline std::string slot_key(uint32_t slot) {
  return std::string(kReservedPrefix) + "slot" + std::to_string(slot);
}
// Holds a new value of a large transaction until all its keys have theirs.
inline std::string staged_key(uint64_t nonce, size_t index) {
  return std::string(kReservedPrefix) + "staged" + std::to_string(nonce) + ":" +
         std::to_string(index);
}
inline bool is_staged_key(std::string_view key) {
  return is_reserved(key) && key.substr(kReservedPrefix.size()).starts_with("staged");
}
inline bool is_slot_key(std::string_view key) {
  return is_reserved(key) && key.substr(kReservedPrefix.size()).starts_with("slot");
}

}  // namespace torc::storage

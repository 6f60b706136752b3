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
inline bool is_slot_key(std::string_view key) {
  return is_reserved(key) && key.substr(kReservedPrefix.size()).starts_with("slot");
}

}  // namespace torc::storage

// The names of the masters. Master 0 is `--sentinel-name` itself, whose daemon depends on the
// client's address. The numbered masters, `torc-1` and so on, have one daemon for all clients. Pure
// functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace torc::node {

constexpr uint32_t kNumberedMasters = 16;

inline std::string master_name(std::string_view sentinel_name, uint32_t number) {
  return std::string(sentinel_name) + (number == 0 ? "" : "-" + std::to_string(number));
}

// Nullopt if no master has that name.
inline std::optional<uint32_t> master_number(std::string_view sentinel_name,
                                             std::string_view name) {
  for (uint32_t number = 0; number <= kNumberedMasters; ++number) {
    if (name == master_name(sentinel_name, number)) return number;
  }
  return std::nullopt;
}

}  // namespace torc::node

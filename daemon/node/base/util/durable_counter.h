// How a counter is stored on disk: 8 bytes, little-endian. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace torc::node {

// The last transition for which this daemon has emptied its new partitions.
constexpr std::string_view kClearedName = "copy_ready";

std::string encode_counter(uint64_t value);
// Nullopt when the bytes are not a counter.
std::optional<uint64_t> decode_counter(std::string_view bytes);

}  // namespace torc::node

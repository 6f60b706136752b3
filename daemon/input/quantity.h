// Sizes, durations and rates as people write them, in flags, files and commands. A number may have
// a fraction, a space may stand before its unit, and the case of a unit does not matter. Each error
// quotes the text and shows how one is written. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace torc::input {

constexpr uint64_t kByte = 1;
constexpr uint64_t kMiB = 1 << 20;

// In bytes, below 2^63: "2GB", "512mb", "1.5 GiB", "4G". kB, MB, GB and TB are powers of 1000; KiB,
// Ki and K, and so on, are powers of 1024. A bare number counts in `bare_unit` bytes.
std::expected<uint64_t, std::string> parse_size(std::string_view text, uint64_t bare_unit);

// In bytes per second, which may be 0: a size, with or without "/s". "Mb/s" is refused, since it
// commonly means bits.
std::expected<uint64_t, std::string> parse_rate(std::string_view text, uint64_t bare_unit);

// "500ms", "90s", "5m", "5 min", "1h30m", "2 days". A bare number counts in `bare_unit`.
std::expected<std::chrono::milliseconds, std::string> parse_duration(
    std::string_view text, std::chrono::milliseconds bare_unit);

}  // namespace torc::input

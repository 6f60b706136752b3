// KeyTally: how many keys live in some part of a store or a cluster. A plain value.
#pragma once

#include <algorithm>
#include <cmath>
#include <compare>
#include <cstdint>

namespace torc::storage {

struct KeyTally {
  uint64_t keys = 0;
  uint64_t expiring = 0;  // those of them that have a lifetime

  KeyTally& operator+=(const KeyTally& other) {
    keys += other.keys;
    expiring += other.expiring;
    return *this;
  }
  // The estimate for a `whole` of which this is the tally of a `part`. REQUIRES: the part is not 0,
  // unless the whole is.
  KeyTally scaled(uint64_t whole, uint64_t part) const {
    if (whole == part) return *this;
    const double factor = static_cast<double>(whole) / static_cast<double>(part);
    const auto scale = [factor](uint64_t count) {
      constexpr double kCountMax = 0x1p53;
      return static_cast<uint64_t>(
          std::round(std::min(static_cast<double>(count) * factor, kCountMax)));
    };
    return {.keys = scale(keys), .expiring = scale(expiring)};
  }
  auto operator<=>(const KeyTally&) const = default;
};

}  // namespace torc::storage

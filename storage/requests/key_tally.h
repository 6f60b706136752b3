// KeyTally: how many keys live in some part of a store or a cluster, and their size (key_size.h).
// A plain value.
#pragma once

#include <algorithm>
#include <cmath>
#include <compare>
#include <cstdint>
#include <map>

#include "storage/keys/databases.h"

namespace torc::storage {

struct KeyTally {
  struct Share {
    uint64_t keys = 0;
    uint64_t expiring = 0;
    uint64_t bytes = 0;
    auto operator<=>(const Share&) const = default;
  };

  uint64_t keys = 0;                   // of all databases
  uint64_t expiring = 0;               // those of them that have a lifetime
  uint64_t bytes = 0;                  // of all keys
  std::map<Database, Share> others{};  // of these three, what is in the databases above 0

  void add(Database database, Share share) {
    keys += share.keys;
    expiring += share.expiring;
    bytes += share.bytes;
    if (database == 0) return;
    others[database].keys += share.keys;
    others[database].expiring += share.expiring;
    others[database].bytes += share.bytes;
  }
  Share of(Database database) const {
    if (database != 0) return others.contains(database) ? others.at(database) : Share();
    Share rest{keys, expiring, bytes};
    for (const auto& [number, share] : others) {
      rest.keys -= std::min(rest.keys, share.keys);
      rest.expiring -= std::min(rest.expiring, share.expiring);
      rest.bytes -= std::min(rest.bytes, share.bytes);
    }
    return rest;
  }

  KeyTally& operator+=(const KeyTally& other) {
    add(0, other.of(0));
    for (const auto& [database, share] : other.others) add(database, share);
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
    KeyTally estimate;
    const auto add_scaled = [&](Database database, Share share) {
      estimate.add(database, {scale(share.keys), scale(share.expiring), scale(share.bytes)});
    };
    add_scaled(0, of(0));
    for (const auto& [database, share] : others) add_scaled(database, share);
    return estimate;
  }
  auto operator<=>(const KeyTally&) const = default;
};

}  // namespace torc::storage

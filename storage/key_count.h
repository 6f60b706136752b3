// KeyCount: about how many keys a store holds, though most are written without a look at what stood
// there. It follows only keys whose hash ends in enough zero bits, and multiplies; the more keys
// there are, the fewer of them it follows (adaptive sampling: Flajolet, "On adaptive sampling",
// 1990). Up to kFollowedMax keys it is exact, beyond that within about one percent, after any
// number of writes. A plain value.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

#include "storage/status.h"

namespace torc::pb {
class StoreSummary;
}

namespace torc::storage {

class KeyCount {
 public:
  static constexpr uint64_t kFollowedMax = 1 << 14;

  // Of a key as the engine knows it.
  static uint64_t hash_of(std::string_view engine_key);

  // Whether whoever writes this key must say if that makes or removes one.
  bool follows(uint64_t hash) const { return follows(level_, hash); }
  static bool follows(uint32_t level, uint64_t hash) {
    return rank_of(hash) >= level && hash != kUncounted;
  }
  // It follows one key in 2^level. That never falls, unless the keys are counted anew.
  uint32_t level() const { return level_; }
  // One key more, or less. Nothing happens when it is not followed.
  void add(uint64_t hash);
  void remove(uint64_t hash);

  // So many keys are gone, unseen. `seed` decides how fractions of a followed key are rounded.
  void remove_unseen(uint64_t keys, uint64_t seed);

  uint64_t estimate() const { return followed_ << level_; }

  void save(pb::StoreSummary& summary) const;
  static KeyCount load(const pb::StoreSummary& summary);

 private:
  static constexpr uint32_t kRanks = 48;
  static constexpr uint64_t kUncounted = UINT64_MAX;  // the hash of all reserved keys
  // Zero bits at the end of the hash: rank r holds half as many keys as rank r - 1.
  static uint32_t rank_of(uint64_t hash);

  uint32_t level_ = 0;  // ranks below it are not followed
  std::array<uint64_t, kRanks> by_rank_{};
  uint64_t followed_ = 0;  // their sum
};

class Engine;

// By reading all records.
Result<KeyCount> count_keys(Engine& engine);

// About how many keys these partitions have, by the first records of some. Keys are spread evenly
// over partitions and positions; bytes are not. What cannot be read is left out of the sample.
uint64_t estimate_keys(Engine& engine, std::span<const uint32_t> partitions);

}  // namespace torc::storage

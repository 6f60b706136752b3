#include "storage/key_count.h"

#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <cstddef>
#include <utility>

#include "storage/engine.h"
#include "storage/key_codec.h"
#include "storage/record.h"
#include "storage/record.pb.h"

namespace torc::storage {

uint64_t KeyCount::hash_of(std::string_view engine_key) {
  const size_t key_at = std::min(kPartitionPrefixBytes + sizeof(uint32_t), engine_key.size());
  if (is_reserved(engine_key.substr(key_at))) return kUncounted;
  return XXH3_64bits(engine_key.data(), engine_key.size());
}

uint32_t KeyCount::rank_of(uint64_t hash) {
  return std::min<uint32_t>(static_cast<uint32_t>(std::countr_zero(hash)), kRanks - 1);
}

void KeyCount::add(uint64_t hash) {
  if (!follows(hash)) return;
  ++by_rank_[rank_of(hash)];
  ++followed_;
  while (followed_ > kFollowedMax && level_ + 1 < kRanks) {
    followed_ -= std::exchange(by_rank_[level_++], 0);
  }
}

void KeyCount::remove(uint64_t hash) {
  // After damage on disk there may be more to remove than was ever added.
  if (!follows(hash) || by_rank_[rank_of(hash)] == 0) return;
  --by_rank_[rank_of(hash)];
  --followed_;
}

void KeyCount::remove_unseen(uint64_t keys, uint64_t seed) {
  if (keys == 0) return;
  const double share = static_cast<double>(keys) / static_cast<double>(std::max(estimate(), keys));
  for (uint64_t& count : by_rank_) {
    // Rounded up as often as the fraction is large, or small parts would never be removed.
    seed = XXH3_64bits(&seed, sizeof seed);
    const double dither = static_cast<double>(seed >> 11) * 0x1p-53;
    const auto gone =
        std::min(count, static_cast<uint64_t>(static_cast<double>(count) * share + dither));
    count -= gone;
    followed_ -= gone;
  }
}

void KeyCount::save(pb::StoreSummary& summary) const {
  summary.set_level(level_);
  summary.clear_followed();
  const auto end = std::ranges::find_if(by_rank_.rbegin(), by_rank_.rend(),
                                        [](uint64_t count) { return count != 0; });
  summary.mutable_followed()->Assign(by_rank_.begin(), end.base());
}

KeyCount KeyCount::load(const pb::StoreSummary& summary) {
  KeyCount count;
  count.level_ = std::min(summary.level(), kRanks - 1);
  const size_t ranks = std::min<size_t>(static_cast<size_t>(summary.followed_size()), kRanks);
  for (size_t rank = count.level_; rank < ranks; ++rank) {
    count.by_rank_[rank] = summary.followed(static_cast<int>(rank));
    count.followed_ += count.by_rank_[rank];
  }
  return count;
}

Result<KeyCount> count_keys(Engine& engine) {
  KeyCount count;
  const KeyRange all = data_range();
  const Status read = engine.scan(all.begin, all.end, [&](auto key, auto encoded) {
    const auto record = RecordView::parse(encoded);
    if (!record || is_key(*record)) count.add(KeyCount::hash_of(key));
    return true;
  });
  if (!read.ok()) return std::unexpected(read);
  return count;
}

uint64_t estimate_keys(Engine& engine, std::span<const uint32_t> partitions) {
  constexpr uint64_t kRecordsMax = 256;     // of each
  constexpr uint64_t kBytesMax = 32 << 20;  // of all
  uint64_t keys = 0;
  uint64_t bytes = 0;
  uint64_t positions = 1;
  for (size_t i = 0; i < partitions.size() && bytes <= kBytesMax; ++i) {
    const KeyRange range = partition_range(partitions[i]);
    uint64_t records = 0;
    uint64_t reached = 0;
    bool goes_on = true;
    const Status read = engine.scan(range.begin, range.end, [&](auto key, auto encoded) {
      if (const auto decoded = decode_data_key(key)) reached = decoded->position;
      bytes += encoded.size();
      goes_on = ++records <= kRecordsMax && bytes <= kBytesMax;
      const auto record = RecordView::parse(encoded);
      keys += goes_on && (!record || is_key(*record));
      return goes_on;
    });
    positions += read.ok() && goes_on ? kPositionsEnd : reached;
  }
  const double share =
      static_cast<double>(positions) / static_cast<double>(partitions.size() * kPositionsEnd);
  return static_cast<uint64_t>(std::min(static_cast<double>(keys) / share + 0.5, 0x1p62));
}

}  // namespace torc::storage

#include "storage/rocks/value_cache.h"

#define XXH_INLINE_ALL
#include <sys/mman.h>
#include <xxhash.h>

#include <algorithm>
#include <array>
#include <cassert>
#include <cstring>
#include <memory>
#include <new>
#include <ranges>

#include "storage/keys/key_codec.h"

namespace torc::storage {
namespace {

constexpr int kTagBits = 12;
constexpr uint64_t kTagMask = (1 << kTagBits) - 1;
// Of the log, for each bucket. With entries of 100 bytes, five share the eight slots of a bucket on
// average, and 2 % find it full (Poisson). Smaller entries are displaced earlier.
constexpr size_t kWordsPerBucket = 64;
constexpr size_t kWordBytes = sizeof(uint64_t);

uint64_t hash_of(std::string_view key) {
  return XXH3_64bits(key.data(), key.size());
}

// Bits 48 to 59 of the hash; the four above them choose the shard.
uint64_t tag_of(uint64_t hash) {
  return hash >> 48 & kTagMask;
}

uint64_t position_of(uint64_t slot) {
  return slot >> kTagBits;
}

size_t kept_bytes(size_t value_bytes) {
  return value_bytes > ValueCache::kValueBytesMax ? ValueCache::kPrefixBytes : value_bytes;
}

// The first bytes of a key as a number, which is the next one for the next partition.
uint64_t prefix_of(std::string_view key) {
  uint64_t prefix = 0;
  for (size_t i = 0; i < kPartitionPrefixBytes; ++i) {
    prefix = prefix << 8 | (i < key.size() ? static_cast<uint8_t>(key[i]) : 0);
  }
  return prefix;
}

// Zeroed memory that is taken from the system only when it is written to, if possible in huge
// pages: among 10 million keys the processor finds a value in two thirds of the time.
template <typename T>
T* allocate_zeroed(size_t count) {
  void* const memory = std::calloc(count, sizeof(T));
  if (memory == nullptr) throw std::bad_alloc();
  constexpr size_t kPageBytes = 4096;
  void* first_page = memory;
  size_t bytes = count * sizeof(T);
  if (std::align(kPageBytes, kPageBytes, first_page, bytes) != nullptr) {
    ::madvise(first_page, bytes, MADV_HUGEPAGE);
  }
  return static_cast<T*>(memory);
}

}  // namespace

// The key's bytes follow, then those that are kept of the value.
struct ValueCache::Shard::Entry {
  uint32_t key_bytes;
  uint32_t value_bytes;

  char* bytes() { return reinterpret_cast<char*>(this + 1); }
  std::string_view key() { return {bytes(), key_bytes}; }
  std::string_view kept() { return {bytes() + key_bytes, kept_bytes(value_bytes)}; }
};

ValueCache::ValueCache(size_t bytes_max) : shards_(kShards) {
  for (Shard& shard : shards_) shard.allocate(bytes_max / kShards);
}

// First all buckets are prefetched, then the entries that they name: the waits for memory overlap.
template <typename Keys, typename Work>
void ValueCache::for_each_locked(const Keys& keys, Work work) {
  constexpr size_t kAtOnce = 64;
  for (size_t first = 0; first < keys.size(); first += kAtOnce) {
    std::array<uint64_t, kAtOnce> hashes;
    const size_t count = std::min(keys.size() - first, kAtOnce);
    for (size_t i = 0; i < count; ++i) {
      hashes[i] = hash_of(keys[first + i]);
      shard_of(hashes[i]).prefetch_bucket(hashes[i]);
    }
    for (size_t i = 0; i < count && count > 1; ++i) shard_of(hashes[i]).prefetch_entry(hashes[i]);
    for (size_t i = 0; i < count; ++i) {
      Shard& shard = shard_of(hashes[i]);
      const std::lock_guard lock(shard.mutex);
      work(shard, first + i, hashes[i]);
    }
  }
}

void ValueCache::visit(std::span<const std::string_view> keys,
                       const Engine::CacheVisitor& visitor) {
  for_each_locked(keys, [&](Shard& shard, size_t i, uint64_t hash) {
    if (const auto found = shard.find(keys[i], hash)) visitor(i, found->kept, found->bytes);
  });
}

std::optional<CachedValue> ValueCache::find(std::string_view key, Ticket& ticket) {
  const uint64_t hash = hash_of(key);
  Shard& shard = shard_of(hash);
  const std::lock_guard lock(shard.mutex);
  ticket = shard.writes;
  const auto found = shard.find(key, hash);
  if (!found) return std::nullopt;
  return CachedValue{std::string(found->kept), found->bytes - found->kept.size()};
}

std::optional<std::string> ValueCache::fill(std::string_view key,
                                            std::optional<std::string_view> value, Ticket ticket) {
  const uint64_t hash = hash_of(key);
  Shard& shard = shard_of(hash);
  const std::lock_guard lock(shard.mutex);
  const auto cached = shard.find(key, hash);
  if (cached && cached->kept.size() == cached->bytes) return std::string(cached->kept);
  const bool agrees =
      cached ? value && value->size() == cached->bytes && value->starts_with(cached->kept) : !value;
  if (agrees) return std::nullopt;
  if (!cached && shard.writes == ticket) {
    shard.put(key, *value, hash);
  } else {
    // This reader may be ahead of the cache, and of other readers that are about to fill it.
    ++shard.writes;
    shard.erase(key, hash);
  }
  return std::nullopt;
}

void ValueCache::note_write(std::span<const Mutation> mutations, bool has_succeeded) {
  const auto keys = mutations | std::views::transform(&Mutation::key);
  for_each_locked(keys, [&](Shard& shard, size_t i, uint64_t hash) {
    const Mutation& mutation = mutations[i];
    ++shard.writes;
    if (has_succeeded && mutation.value && !mutation.is_cold) {
      shard.put(mutation.key, *mutation.value, hash);
    } else {
      shard.erase(mutation.key, hash);
    }
  });
}

void ValueCache::erase_range(std::string_view begin, std::string_view end) {
  assert(!end.empty());
  const uint64_t first = prefix_of(begin);
  // Keys before `end` can share its number only if they are longer, or shorter by zeros.
  const bool takes_last = end.size() > kPartitionPrefixBytes || end.back() == '\0';
  const uint64_t groups =
      std::min<uint64_t>(prefix_of(end) - first + (takes_last ? 1 : 0), kGroups);
  for (Shard& shard : shards_) {
    const std::lock_guard lock(shard.mutex);
    ++shard.writes;
    for (uint64_t i = 0; i < groups; ++i) shard.erase_group((first + i) % kGroups);
  }
}

void ValueCache::Shard::allocate(size_t bytes_max) {
  constexpr size_t kBytes = sizeof(Bucket) + kWordsPerBucket * kWordBytes;
  buckets_ = std::max<size_t>(1, bytes_max / kBytes);
  words_ = buckets_ * kWordsPerBucket;
  index_.reset(allocate_zeroed<Bucket>(buckets_));
  log_.reset(allocate_zeroed<uint64_t>(words_));
  head_ = 2 * words_;  // a lap ahead of the empty slots
}

std::optional<ValueCache::Shard::Found> ValueCache::Shard::find(std::string_view key,
                                                                uint64_t hash) {
  Slot* const slot = slot_of(key, hash);
  if (slot == nullptr) return std::nullopt;
  Entry* entry = &entry_of(*slot);
  if (is_old(*slot)) {
    append(*slot, key, entry->kept(), entry->value_bytes, hash);
    entry = &entry_of(*slot);
  }
  return Found{entry->kept(), entry->value_bytes};
}

void ValueCache::Shard::put(std::string_view key, std::string_view value, uint64_t hash) {
  const std::string_view kept = value.substr(0, kept_bytes(value.size()));
  Slot* slot = slot_of(key, hash);
  if (slot == nullptr) {
    slot =
        std::ranges::min_element(bucket_of(hash).slots, {}, [](const Slot& s) { return s.load(); });
  } else if (Entry& entry = entry_of(*slot); entry.value_bytes == value.size() && !is_old(*slot)) {
    kept.copy(entry.bytes() + entry.key_bytes, kept.size());
    return;
  }
  append(*slot, key, kept, value.size(), hash);
}

void ValueCache::Shard::erase(std::string_view key, uint64_t hash) {
  if (Slot* const slot = slot_of(key, hash); slot != nullptr)
    slot->store(0, std::memory_order_relaxed);
}

ValueCache::Slot* ValueCache::Shard::slot_of(std::string_view key, uint64_t hash) {
  for (Slot& place : bucket_of(hash).slots) {
    const uint64_t slot = place.load(std::memory_order_relaxed);
    if ((slot & kTagMask) != tag_of(hash)) continue;
    const uint64_t position = position_of(slot);
    // The table is seldom in the processor's cache, and seldom needed.
    const bool is_there =
        head_ - position <= words_ &&
        (position >= last_erased_ || position >= erased_[prefix_of(key) % kGroups]);
    if (is_there && entry_of(slot).key() == key) return &place;
  }
  return nullptr;
}

void ValueCache::Shard::prefetch_entry(uint64_t hash) {
  constexpr size_t kLineBytes = 64;
  for (const Slot& place : bucket_of(hash).slots) {
    const uint64_t slot = place.load(std::memory_order_relaxed);
    if ((slot & kTagMask) != tag_of(hash)) continue;
    const auto* const entry = reinterpret_cast<const char*>(&entry_of(slot));
    for (size_t line = 0; line < 3; ++line) __builtin_prefetch(entry + line * kLineBytes);
    return;
  }
}

ValueCache::Shard::Entry& ValueCache::Shard::entry_of(uint64_t slot) {
  return reinterpret_cast<Entry&>(log_[position_of(slot) % words_]);
}

// In the last quarter of the ring, as seen from the head.
bool ValueCache::Shard::is_old(uint64_t slot) const {
  return head_ - position_of(slot) > words_ / 4 * 3;
}

void ValueCache::Shard::append(Slot& slot, std::string_view key, std::string_view kept,
                               size_t value_bytes, uint64_t hash) {
  const size_t words = (sizeof(Entry) + key.size() + kept.size() + kWordBytes - 1) / kWordBytes;
  if (words > words_) return slot.store(0, std::memory_order_relaxed);
  const size_t at = head_ % words_;
  if (at + words > words_) head_ += words_ - at;  // an entry is in one piece
  slot.store(head_ << kTagBits | tag_of(hash), std::memory_order_relaxed);
  Entry* const entry = new (&log_[head_ % words_])
      Entry{static_cast<uint32_t>(key.size()), static_cast<uint32_t>(value_bytes)};
  key.copy(entry->bytes(), key.size());
  // If the new entry overlaps the one that it renews, it begins no later.
  std::string_view::traits_type::move(entry->bytes() + key.size(), kept.data(), kept.size());
  head_ += words;
}

}  // namespace torc::storage

#include "storage/rocks/memtable_index.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <cassert>
#include <memory>
#include <new>

namespace torc::storage {

MemtableIndex::~MemtableIndex() {
  for (size_t i = 0; i < segments_.size() && segments_[i] != nullptr; ++i)
    std::allocator<EntryChain>().deallocate(segments_[i], chains_of(i));
}

std::pair<uint32_t, MemtableIndex::Link*> MemtableIndex::bucket_of(std::string_view key) const {
  const uint64_t bits = XXH3_64bits_withSeed(key.data(), key.size(), seed_);
  return {static_cast<uint32_t>(bits), &buckets_[(bits >> 32) * buckets_.size() >> 32]};
}

// A search reads a bucket, a chain and an entry, and each tells where the next is. Here all keys
// take each step together.
void MemtableIndex::prefetch(std::span<const std::string_view> keys) const {
  assert(keys.size() <= kPrefetchedKeysMax);
  std::array<std::pair<uint32_t, Link*>, kPrefetchedKeysMax> all;
  const auto places = std::span(all).first(keys.size());
  std::ranges::transform(keys, places.begin(), [this](auto key) { return bucket_of(key); });
  const auto first_chain = [this](const Link* bucket) {
    const uint32_t first = bucket->load(std::memory_order_acquire);
    return first != 0 ? address_of(first - 1) : nullptr;
  };
  for (const auto& [hash, bucket] : places) __builtin_prefetch(bucket);
  for (const auto& [hash, bucket] : places) __builtin_prefetch(first_chain(bucket));
  for (const auto& [hash, bucket] : places) {
    const EntryChain* chain = first_chain(bucket);
    if (chain == nullptr) continue;
    if (chain->hash_ != hash) {
      __builtin_prefetch(first_chain(&chain->next_));
      continue;
    }
    __builtin_prefetch(&chain->newest());
    __builtin_prefetch(chain->newest().bytes() + 40);  // about where a key ends
  }
}

MemtableIndex::Found MemtableIndex::search(std::string_view key) const {
  auto [hash, link] = bucket_of(key);
  while (const uint32_t next = link->load(std::memory_order_acquire)) {
    EntryChain* chain = address_of(next - 1);
    if (chain->hash_ == hash && chain->newest().key().key == key) return {hash, link, chain};
    link = &chain->next_;
  }
  return {hash, link, nullptr};
}

const MemtableEntry* MemtableIndex::find(std::string_view key) const {
  const EntryChain* chain = search(key).chain;
  return chain != nullptr ? &chain->newest() : nullptr;
}

bool MemtableIndex::insert(MemtableEntry& entry) {
  const EntryKey key = entry.key();
  const auto [hash, link, last] = search(key.key);
  uint32_t next = 0;
  if (last != nullptr) {
    const MemtableEntry& older = last->newest();
    if (older.key().sequence >= key.sequence) return false;
    entry.older = &older;
    if (older.older_in_chain < EntryChain::kEntriesMax - 1) {
      entry.older_in_chain = static_cast<uint8_t>(older.older_in_chain + 1);
      last->newest_.store(&entry, std::memory_order_release);
      return true;
    }
    // The new chain takes the place of the full one, from which a reader still finds its way on.
    next = last->next_.load(std::memory_order_relaxed);
  }
  const uint32_t number = chain_count_.load(std::memory_order_relaxed);
  // Not initialized, so its pages take memory only as they are used.
  if (const auto [segment, place] = place_of(number); place == 0)
    segments_[segment] = std::allocator<EntryChain>().allocate(chains_of(segment));
  new (address_of(number)) EntryChain(entry, hash, next);
  link->store(number + 1, std::memory_order_release);
  chain_count_.store(number + 1, std::memory_order_release);
  return true;
}

}  // namespace torc::storage

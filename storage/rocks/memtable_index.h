// MemtableIndex: finds the entries of a key in a memtable by its hash. They form chains, the newest
// first, and the chains are numbered as they begin, so that MemtableOrder can sort them later.
// One thread inserts; any thread reads beside it, and neither takes a lock.
#pragma once

#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/rocks/memtable_entry.h"

namespace torc::storage {

// Successive entries of one key. No entry of another chain sorts between them.
class EntryChain {
 public:
  // A key that is written more often begins another chain, so no search walks further than this.
  static constexpr size_t kEntriesMax = 32;

  const MemtableEntry& newest() const { return *newest_.load(std::memory_order_acquire); }

 private:
  friend class MemtableIndex;
  EntryChain(const MemtableEntry& first, uint32_t hash, uint32_t next)
      : newest_(&first), next_(next), hash_(hash) {}

  std::atomic<const MemtableEntry*> newest_;
  std::atomic<uint32_t> next_;  // in its bucket
  const uint32_t hash_;
};

class MemtableIndex {
 public:
  // It holds any number of keys, and is fast up to a few for each bucket. Clients that do not know
  // the seed cannot choose keys of one bucket. REQUIRES: buckets > 0.
  MemtableIndex(size_t buckets, uint64_t seed) : seed_(seed), buckets_(buckets) {}
  ~MemtableIndex();
  MemtableIndex(const MemtableIndex&) = delete;
  MemtableIndex& operator=(const MemtableIndex&) = delete;

  // The entry must outlive the index. False, and nothing is done: its key has one that is no older.
  bool insert(MemtableEntry& entry);
  // The newest entry of the key, from which `older` leads to all others; nullptr: there is none.
  const MemtableEntry* find(std::string_view key) const;
  // These keys will soon be inserted: the processor begins to load what that reads.
  // REQUIRES: at most kPrefetchedKeysMax.
  static constexpr size_t kPrefetchedKeysMax = 32;
  void prefetch(std::span<const std::string_view> keys) const;

  uint32_t chain_count() const { return chain_count_.load(std::memory_order_acquire); }
  // REQUIRES: number < chain_count().
  const EntryChain& chain(uint32_t number) const { return *address_of(number); }

  // Of memory, without the entries.
  size_t bytes() const {
    return buckets_.size() * sizeof(Link) + chain_count() * sizeof(EntryChain);
  }

 private:
  // The number of a chain plus one; 0 ends a bucket. A bucket has the last chain of each key.
  using Link = std::atomic<uint32_t>;

  // Chains never move: each segment has room for twice as many as the one before.
  static constexpr int kFirstSegmentBits = 8;
  static constexpr size_t chains_of(size_t segment) {
    return size_t{1} << (kFirstSegmentBits + segment);
  }
  // The segment, and the place in it.
  static std::pair<size_t, size_t> place_of(uint32_t number) {
    const size_t shifted = number + chains_of(0);
    const size_t segment = std::bit_width(shifted) - 1 - kFirstSegmentBits;
    return {segment, shifted - chains_of(segment)};
  }
  EntryChain* address_of(uint32_t number) const {
    const auto [segment, place] = place_of(number);
    return segments_[segment] + place;
  }

  // The hash that a chain of the key has, and its bucket.
  std::pair<uint32_t, Link*> bucket_of(std::string_view key) const;
  struct Found {
    uint32_t hash;
    Link* link;         // to the chain, or else the end of the bucket
    EntryChain* chain;  // the last one of the key, if any
  };
  Found search(std::string_view key) const;

  const uint64_t seed_;
  mutable std::vector<Link> buckets_;  // search() serves insert(), too
  std::array<EntryChain*, 33 - kFirstSegmentBits> segments_{};
  std::atomic<uint32_t> chain_count_ = 0;
};

}  // namespace torc::storage

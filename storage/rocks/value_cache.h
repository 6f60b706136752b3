// ValueCache: a cache of recently read or written values in front of the engine's map. It agrees
// with the map, but for what compactions have swept: a writer updates the cache before its write is
// answered, and a value that was read during a write is not cached. Used only by RocksEngine, from
// any of its threads.
//
// Each shard is a log in a ring of memory, and an index into it. A new entry is written over the
// oldest ones; one that is used again when it has become old is written anew. So there is nothing
// to allocate, to free or to search for an entry to evict. This is the cache mode of MICA (Lim et
// al., NSDI 2014, section 4.3).
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/engine/engine.h"

namespace torc::storage {

class ValueCache {
 public:
  // A larger value would displace many small ones. Its length and its first bytes are cached, which
  // hold the header of a record: replicas compare that without reading the value.
  static constexpr size_t kValueBytesMax = 16 * 1024;
  static constexpr size_t kPrefixBytes = 256;

  // Takes at most `bytes_max` bytes of memory, but at least 9 KiB, and only as they are used.
  explicit ValueCache(size_t bytes_max);

  // As Engine::visit_cached().
  void visit(std::span<const std::string_view> keys, const Engine::CacheVisitor& visitor);

  // How often this part of the map had been written when the key was looked up; for fill().
  using Ticket = uint64_t;

  // Who needs more than this reads the map, and passes the result to fill() with this ticket.
  std::optional<CachedValue> find(std::string_view key, Ticket& ticket);
  // No `value`: the map has none, or cannot read it. Returns the whole value that was cached
  // meanwhile, if any. The reader must use that one: the map can be one write ahead of the cache,
  // and the next reader would see the key go back.
  std::optional<std::string> fill(std::string_view key, std::optional<std::string_view> value,
                                  Ticket ticket);

  // The map was written to. If that has failed, only the map knows what is stored. REQUIRES: one
  // thread at a time, here and below.
  void note_write(std::span<const Mutation> mutations, bool has_succeeded);
  // [begin, end), whose end is not empty. Takes no longer for a large cache. Unless the range is
  // one of whole partitions, other keys are forgotten as well.
  void erase_range(std::string_view begin, std::string_view end);

 private:
  static constexpr size_t kShards = 16;
  // Partitions with the same remainder are erased together.
  static constexpr size_t kGroups = 4096;

  // The position of an entry, and in the lowest kTagBits bits a part of its key's hash, which
  // tells most other keys without a look at the log. 0: empty. The oldest entry has the lowest.
  // Only prefetch_entry() reads it without the lock.
  using Slot = std::atomic<uint64_t>;
  // The slots of keys with the same hash, as far as the index uses it. A new key takes the oldest.
  struct Bucket {
    Slot slots[8];  // one cache line of the processor
  };
  struct Free {
    void operator()(void* memory) const { std::free(memory); }
  };

  class Shard {
   public:
    void allocate(size_t bytes_max);

    void prefetch_bucket(uint64_t hash) { __builtin_prefetch(&bucket_of(hash)); }
    void prefetch_entry(uint64_t hash);
    // The others need the lock.
    struct Found {
      std::string_view kept;  // valid until the next call
      size_t bytes;
    };
    std::optional<Found> find(std::string_view key, uint64_t hash);
    void put(std::string_view key, std::string_view value, uint64_t hash);
    void erase(std::string_view key, uint64_t hash);
    void erase_group(size_t group) { last_erased_ = erased_[group] = head_; }

    std::mutex mutex;
    Ticket writes = 0;

   private:
    struct Entry;

    Bucket& bucket_of(uint64_t hash) { return index_[(hash & UINT32_MAX) * buckets_ >> 32]; }
    Slot* slot_of(std::string_view key, uint64_t hash);
    Entry& entry_of(uint64_t slot);
    bool is_old(uint64_t slot) const;
    // `kept` may be that of the slot's present entry.
    void append(Slot& slot, std::string_view key, std::string_view kept, size_t value_bytes,
                uint64_t hash);

    size_t buckets_ = 0;
    size_t words_ = 0;  // of the log
    std::unique_ptr<Bucket[], Free> index_;
    std::unique_ptr<uint64_t[], Free> log_;
    // Where the next entry goes. A position is a number of words, counted from the first lap of the
    // ring on; the 52 bits of a slot suffice for 32 PiB.
    uint64_t head_ = 0;
    // Where the head was when a group was last erased: entries before that do not count.
    std::array<uint64_t, kGroups> erased_{};
    uint64_t last_erased_ = 0;  // the highest of these
  };

  Shard& shard_of(uint64_t hash) { return shards_[hash >> 60]; }
  // Calls work(shard, index, hash) for each key, under the lock of its shard.
  template <typename Keys, typename Work>
  void for_each_locked(const Keys& keys, Work work);

  std::vector<Shard> shards_;
};

}  // namespace torc::storage

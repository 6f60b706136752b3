// EvictionPool: keys of one cache, in the order of their last use. If they do not all fit into its
// memory, it keeps the least recently used ones, and notes which partitions have others. Pure.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/util/key_hash.h"
#include "daemon/node/limits/size_sample.h"

namespace torc::node {

class EvictionPool {
 public:
  struct Candidate {
    std::string name;
    uint32_t partition = 0;
    storage::KeySize size{};

    SizedKey key() const { return {name, partition, size}; }
  };

  // At first it lacks the keys of all partitions.
  explicit EvictionPool(uint32_t partitions) : listings_(partitions, Listing::kLacking) {}

  // Replaces what is known of the key, unless that is newer. `used_at` is an HLC.
  void note(const SizedKey& key, uint64_t used_at);
  // Drops the keys that were used last, until the rest takes no more memory than this.
  void trim(size_t memory_bytes_max);

  bool has(std::string_view name) const { return by_name_.contains(name); }
  size_t keys() const { return by_use_.size(); }
  // Returns the sum of the keys' sizes.
  uint64_t bytes() const { return bytes_; }
  // REQUIRES, for these three: the pool has keys.
  const Candidate& oldest() const { return by_use_.begin()->second; }
  uint64_t oldest_use() const { return by_use_.begin()->first; }
  Candidate take_oldest() { return take(by_use_.begin()); }

  bool lacks_keys_of(uint32_t partition) const { return listings_[partition] != Listing::kWhole; }
  void note_lack(uint32_t partition) { listings_[partition] = Listing::kLacking; }
  // Between these two calls, all keys of the partition are noted.
  void begin_listing(uint32_t partition);
  void end_listing(uint32_t partition);

 private:
  static constexpr size_t kEntryBytes = 160;  // A key takes so much memory beside its name.

  enum class Listing : uint8_t { kLacking, kUnderWay, kWhole };
  using Order = std::multimap<uint64_t, Candidate>;

  Candidate take(Order::iterator at);

  Order by_use_;
  absl::flat_hash_map<std::string_view, Order::iterator, KeyHash> by_name_;
  std::vector<Listing> listings_;  // Its index is the partition.
  size_t memory_bytes_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace torc::node

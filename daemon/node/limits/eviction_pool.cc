#include "daemon/node/limits/eviction_pool.h"

#include <iterator>
#include <utility>

namespace torc::node {

void EvictionPool::note(const SizedKey& key, uint64_t used_at) {
  if (const auto known = by_name_.find(key.name); known != by_name_.end()) {
    if (known->second->second.size.version > key.size.version) return;
    take(known->second);
  }
  if (key.size.bytes == 0) return;
  const auto added = by_use_.emplace_hint(
      by_use_.end(), used_at, Candidate{std::string(key.name), key.partition, key.size});
  by_name_.emplace(added->second.name, added);
  memory_bytes_ += kEntryBytes + key.name.size();
  bytes_ += key.size.bytes;
}

// One key stays in any case, or a key with a very long name could never be evicted.
void EvictionPool::trim(size_t memory_bytes_max) {
  while (memory_bytes_ > memory_bytes_max && keys() > 1)
    note_lack(take(std::prev(by_use_.end())).partition);
}

EvictionPool::Candidate EvictionPool::take(Order::iterator at) {
  by_name_.erase(at->second.name);
  Candidate taken = std::move(by_use_.extract(at).mapped());
  memory_bytes_ -= kEntryBytes + taken.name.size();
  bytes_ -= taken.size.bytes;
  return taken;
}

void EvictionPool::begin_listing(uint32_t partition) {
  if (lacks_keys_of(partition)) listings_[partition] = Listing::kUnderWay;
}

void EvictionPool::end_listing(uint32_t partition) {
  if (listings_[partition] == Listing::kUnderWay) listings_[partition] = Listing::kWhole;
}

}  // namespace torc::node

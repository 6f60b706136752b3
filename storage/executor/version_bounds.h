// VersionBounds: for each partition a time (HLC) that no stored version is above, so that a newer
// write can replace a record without looking at it. A bound only rises, and before the record that
// raises it is stored. One thread raises them, and others may call of(). The same class bounds the
// flushes that records name (flushes.h).
//
// After a start every partition begins with the highest bound of the life before. It is durable
// because each batch that stores a record stores it too, in the same atomic write (StoreSummary): a
// crash keeps both or neither. The ceiling of the daemon's clock would not do. It is raised after a
// record of a peer whose clock runs ahead has come, so the record may be durable without it.
//
// A bound that is too high costs reads, no more. Clocks follow each other with every message, so a
// client's next write is nearly always above.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace torc::storage {

class VersionBounds {
 public:
  explicit VersionBounds(uint64_t of_all) : bounds_(kBounds), highest_(of_all) {
    for (std::atomic<uint64_t>& bound : bounds_) bound.store(of_all, std::memory_order_relaxed);
  }

  uint64_t of(uint32_t partition) const { return bounds_[partition % kBounds]; }
  uint64_t highest() const { return highest_; }

  // A record whose newest version has this HLC is going to be stored.
  void raise(uint32_t partition, uint64_t hlc) {
    if (hlc > of(partition)) bounds_[partition % kBounds].store(hlc, std::memory_order_release);
    highest_ = std::max(highest_, hlc);
  }

 private:
  // Beyond so many, partitions share a bound.
  static constexpr size_t kBounds = 4096;

  std::vector<std::atomic<uint64_t>> bounds_;
  uint64_t highest_;
};

}  // namespace torc::storage

// PartitionSizes: about how much space the partitions of one store take. Most are alike, since keys
// lie in them by their hashes. The keys of one hash tag and the pages of one collection do not. A
// plain value.
#pragma once

#include <cstdint>
#include <map>

namespace torc::storage {

// Bytes, by partition.
using LargePartitions = std::map<uint32_t, uint64_t>;

struct PartitionSizes {
  LargePartitions large{};
  uint64_t usual = 0;  // the mean bytes of the others

  uint64_t of(uint32_t partition) const {
    const auto found = large.find(partition);
    return found != large.end() ? found->second : usual;
  }
};

}  // namespace torc::storage

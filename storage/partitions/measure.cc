#include "storage/partitions/measure.h"

#include <algorithm>

#include "storage/keys/key_codec.h"

namespace torc::storage {
namespace {

// With what the store holds between them.
uint64_t bytes_of_run(Engine& engine, std::span<const uint32_t> partitions) {
  return engine.approximate_bytes(partition_range(partitions.front()).begin,
                                  partition_range(partitions.back()).end);
}

// A half that is too small has no large partition, so few ranges are asked for.
void bisect(Engine& engine, std::span<const uint32_t> partitions, uint64_t bytes_min,
            LargePartitions& large) {
  const uint64_t bytes = bytes_of_run(engine, partitions);
  if (bytes < bytes_min) return;
  if (partitions.size() == 1) {
    large[partitions.front()] = bytes;
    return;
  }
  bisect(engine, partitions.first(partitions.size() / 2), bytes_min, large);
  bisect(engine, partitions.subspan(partitions.size() / 2), bytes_min, large);
}

}  // namespace

PartitionSizes measure_partitions(Engine& engine, std::span<const uint32_t> partitions) {
  PartitionSizes sizes;
  if (partitions.empty()) return sizes;
  uint64_t rest = bytes_of_run(engine, partitions);
  bisect(
      engine, partitions,
      std::max({rest / kLargePartitionsMax, 2 * rest / partitions.size(), kLargePartitionBytesMin}),
      sizes.large);
  for (const auto& [partition, bytes] : sizes.large) rest -= std::min(rest, bytes);
  sizes.usual = rest / std::max<size_t>(partitions.size() - sizes.large.size(), 1);
  return sizes;
}

}  // namespace torc::storage

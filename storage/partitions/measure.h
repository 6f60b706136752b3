// Finds the partitions that are larger than the others, by the engine's estimates of ranges. It
// reads no records. Any thread.
#pragma once

#include <cstdint>
#include <span>

#include "storage/engine/engine.h"
#include "storage/requests/partition_sizes.h"

namespace torc::storage {

// A large partition has this part of the store, so there are no more than so many. It also has
// twice the mean size, and some bytes.
constexpr uint64_t kLargePartitionsMax = 64;
constexpr uint64_t kLargePartitionBytesMin = 64 << 10;

// REQUIRES: the partitions ascend.
PartitionSizes measure_partitions(Engine& engine, std::span<const uint32_t> partitions);

}  // namespace torc::storage

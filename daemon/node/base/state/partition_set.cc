#include "daemon/node/base/state/partition_set.h"

#include <algorithm>
#include <bit>

namespace torc::node {

PartitionSet::PartitionSet(std::string_view bytes, uint32_t partitions) : PartitionSet(partitions) {
  std::copy_n(bytes.begin(), std::min(bytes.size(), bytes_.size()), bytes_.begin());
  if (partitions % 8 != 0) {
    bytes_.back() = static_cast<char>(bytes_.back() & ((1 << (partitions % 8)) - 1));
  }
}

void PartitionSet::insert(const PartitionSet& others) {
  for (size_t i = 0; i < std::min(bytes_.size(), others.bytes_.size()); ++i) {
    bytes_[i] = static_cast<char>(bytes_[i] | others.bytes_[i]);
  }
}

uint32_t PartitionSet::size() const {
  uint32_t count = 0;
  for (const char byte : bytes_) {
    count += static_cast<uint32_t>(std::popcount(static_cast<uint8_t>(byte)));
  }
  return count;
}

std::vector<uint32_t> PartitionSet::partitions() const {
  std::vector<uint32_t> result;
  for (uint32_t i = 0; i < bytes_.size(); ++i) {
    for (uint32_t byte = static_cast<uint8_t>(bytes_[i]); byte != 0; byte &= byte - 1) {
      result.push_back(i * 8 + static_cast<uint32_t>(std::countr_zero(byte)));
    }
  }
  return result;
}

}  // namespace torc::node

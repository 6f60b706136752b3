// PartitionSet: some of a cluster's partitions, one bit each. Its bytes go into records and
// messages as they are. A plain value.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace torc::node {

class PartitionSet {
 public:
  PartitionSet() = default;
  explicit PartitionSet(uint32_t partitions) : bytes_((partitions + 7) / 8, '\0') {}
  // Bits that `bytes` lacks are not set; what it has beyond the partitions is dropped.
  PartitionSet(std::string_view bytes, uint32_t partitions);

  bool contains(uint32_t partition) const {
    return partition / 8 < bytes_.size() && (bytes_[partition / 8] >> (partition % 8) & 1) != 0;
  }
  // REQUIRES: the partition is one of those it was made for.
  void insert(uint32_t partition) {
    bytes_[partition / 8] = static_cast<char>(bytes_[partition / 8] | 1 << (partition % 8));
  }
  void insert(const PartitionSet& others);
  void erase(uint32_t partition) {
    if (contains(partition)) {
      bytes_[partition / 8] = static_cast<char>(bytes_[partition / 8] & ~(1 << (partition % 8)));
    }
  }
  uint32_t size() const;
  bool empty() const { return size() == 0; }
  std::vector<uint32_t> partitions() const;  // ascending
  const std::string& bytes() const { return bytes_; }

  bool operator==(const PartitionSet&) const = default;

 private:
  std::string bytes_;
};

}  // namespace torc::node

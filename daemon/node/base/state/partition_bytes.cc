#include "daemon/node/base/state/partition_bytes.h"

#include <algorithm>

#include "daemon/node/base/state/owners.h"

namespace torc::node {

PartitionBytes::PartitionBytes(const ClusterView& view, const BytesHeld& held) {
  for (const auto& [member, store] : held) {
    for (const auto& [partition, bytes] : store.large) {
      if (partition < view.partitions()) large_[partition] = std::max(large_[partition], bytes);
    }
  }
  double all_bytes = 0;
  double all_partitions = 0;
  for (auto [owner, partitions] : view.owned_counts()) {
    const auto store = held.find(owner);
    if (store == held.end()) continue;
    uint64_t bytes = store->second.all;
    for (const auto& [partition, its_bytes] : large_) {
      // A store that does not name it may hold it all the same: others make it seem small there.
      if (!contains(view.owners(partition), owner)) continue;
      bytes -= std::min(bytes, its_bytes);
      --partitions;
    }
    if (partitions == 0) continue;
    usual_by_owner_[owner] = static_cast<double>(bytes) / partitions;
    all_bytes += static_cast<double>(bytes);
    all_partitions += partitions;
  }
  if (all_partitions > 0) usual_ = all_bytes / all_partitions;
}

std::optional<double> PartitionBytes::of(uint32_t partition, NodeId owner) const {
  if (const auto large = large_.find(partition); large != large_.end())
    return static_cast<double>(large->second);
  const auto usual = usual_by_owner_.find(owner);
  return usual != usual_by_owner_.end() ? usual->second : usual_;
}

void tell_large_partitions(const storage::LargePartitions& large, ToldPartitions& told) {
  for (const auto& [partition, bytes] : large) {
    pb::LargePartition& added = *told.Add();
    added.set_partition(partition);
    added.set_bytes(bytes);
  }
}

storage::LargePartitions large_partitions_in(const ToldPartitions& told) {
  storage::LargePartitions large;
  for (const pb::LargePartition& one : told) large[one.partition()] = one.bytes();
  return large;
}

}  // namespace torc::node

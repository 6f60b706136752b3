// PartitionBytes: about how large each partition of the cluster is, by what the members tell of
// their stores. They name their large partitions, and their others count as equal. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "daemon/node/base/proto/health.pb.h"
#include "daemon/node/base/state/cluster_view.h"
#include "storage/requests/partition_sizes.h"

namespace torc::node {

struct StoreBytes {
  uint64_t all = 0;
  storage::LargePartitions large{};
};
// Of the members that have told.
using BytesHeld = std::map<NodeId, StoreBytes>;

class PartitionBytes {
 public:
  PartitionBytes(const ClusterView& view, const BytesHeld& held);

  // At this owner, or at the others if it has not told. Nullopt: no owner of any partition has.
  std::optional<double> of(uint32_t partition, NodeId owner) const;
  // Each by its largest copy.
  const storage::LargePartitions& large() const { return large_; }
  // The mean of the other partitions: at each owner that has told, and at all of these.
  const std::map<NodeId, double>& usual_by_owner() const { return usual_by_owner_; }
  std::optional<double> usual() const { return usual_; }

 private:
  storage::LargePartitions large_;
  std::map<NodeId, double> usual_by_owner_;
  std::optional<double> usual_;
};

using ToldPartitions = google::protobuf::RepeatedPtrField<pb::LargePartition>;
void tell_large_partitions(const storage::LargePartitions& large, ToldPartitions& told);
storage::LargePartitions large_partitions_in(const ToldPartitions& told);

}  // namespace torc::node

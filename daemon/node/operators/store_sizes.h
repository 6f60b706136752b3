// What the members' replies say about the sizes of partitions. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>

#include "daemon/node/base/state/cluster_view.h"
#include "daemon/node/base/state/partition_bytes.h"
#include "daemon/node/operators/status_replies.h"

namespace torc::node {

// The status shows a partition that takes so much of a disk, and so many times what the others do.
constexpr uint64_t kShownPartitionBytesMin = 16 << 20;
constexpr uint64_t kShownPartitionFactor = 10;

// What the members store, before compression.
BytesHeld bytes_to_send(const StatusReplies& replies);

// [{partition, slots, bytes, usual_bytes, owners}], the largest first. `slots` is the first and the
// last, or null where partitions do not follow Redis's slots.
nlohmann::ordered_json large_partitions_json(const ClusterView& view, const StatusReplies& replies);

}  // namespace torc::node

// The live keys of the whole cluster, from what its members have counted. Each partition counts
// once, whichever of its owners have answered. Pure.
#pragma once

#include <optional>

#include "daemon/node/base/interface/slot_masters.h"
#include "daemon/node/base/state/cluster_view.h"
#include "daemon/node/operators/status_replies.h"
#include "storage/requests/key_tally.h"
#include "storage/requests/request.h"

namespace torc::node {

// What `member` tells of its count. Partitions that have moved away meanwhile are left out.
void tell_counts(const ClusterView& view, NodeId member, const storage::CountKeysResult& counts,
                 pb::StatusReply& reply);

// Whether half the owners of every partition have told their counts.
bool has_enough_counts(const ClusterView& view, const StatusReplies& replies);

// Of the owners that have counted a partition, the median counts, so one that is behind does not.
// Other partitions count as the average of the members' estimates. Nullopt: no owner has counted.
// With `masters`, only the partitions of which this daemon is the master count.
std::optional<storage::KeyTally> cluster_keys(const ClusterView& view, const StatusReplies& replies,
                                              const SlotMasters* masters = nullptr);

}  // namespace torc::node

// TableChange: what a new table means for the partitions of an epoch: which of them change owners,
// and which of those have data that must move first. Placement knows members by name; here a member
// is its node id, so that one that takes over a name owns nothing yet. Pure; used by next_epoch.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "daemon/node/base/state/cluster_view.h"
#include "daemon/node/base/state/partition_set.h"
#include "placement/ring_snapshot.h"

namespace torc::node {

class TableChange {
 public:
  // `body` has the members after the change, `claimed` is the table they are to have.
  TableChange(const ClusterView& view, const pb::TopologyBody& body,
              const placement::RingSnapshot& claimed);

  // Some partition gets an owner that has to copy its data, or a copy that others have to take
  // over.
  bool moves_data() const { return settled_.size() < target_.partitions(); }
  const PartitionSet& settled() const { return settled_; }  // the other partitions
  // The owners of this moment, without members that are gone.
  const placement::RingSnapshot& source() const { return source_; }
  // The claimed table, with the epoch at which each partition's owners changed last.
  const placement::RingSnapshot& target() const { return target_; }

 private:
  placement::RingSnapshot source_;
  placement::RingSnapshot target_;
  PartitionSet settled_;
};

// The same table, in which the owners of each partition changed last in the epoch `changed_at`.
placement::RingSnapshot stamped(const placement::RingSnapshot& ring,
                                const std::function<uint64_t(uint32_t)>& changed_at);

// The owners of this moment, in a transition of which some partitions are settled, as a table of
// the members of `body`. Partitions that were not settled have changed their owners' roles in its
// epoch.
placement::RingSnapshot present_table(const ClusterView& view, const pb::TopologyBody& body);

}  // namespace torc::node

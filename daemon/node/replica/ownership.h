// Ownership: tells from the epoch of a request whether the request is meant for this daemon's copy
// of a partition, and whether that copy may be read. Used by the classes of this folder.
#pragma once

#include <algorithm>
#include <cstdint>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/replica/cleared_partitions.h"

namespace torc::node {

class Ownership {
 public:
  Ownership(Runtime& runtime, const ClusterState& cluster, const DiskState& disk)
      : runtime_(runtime), cluster_(cluster), disk_(disk), cleared_(runtime, cluster) {}

  // `cleared` is the state of ClearedPartitions that is stored on the disk.
  void start(uint64_t cleared) { cleared_.start(cleared); }
  // REQUIRES: it is called before any request is served under the new view.
  void on_view_changed() { cleared_.on_view_changed(); }

  // Returns true if this daemon owns the partition, and the sender addresses the same owners as
  // this daemon would: neither the owners nor their roles have changed since `epoch`. The sender
  // must also know `flush`, the epoch of the last flush that concerns its request.
  bool takes(uint64_t epoch, uint32_t partition, uint64_t flush) const {
    const ClusterView& view = *cluster_.view;
    if (epoch > view.epoch() || partition >= view.partitions()) return false;
    if (epoch < view.epoch() && epoch < std::max(view.changed_at(partition), flush) &&
        runtime_.keeps(Rule::kStamp)) {
      return false;
    }
    return contains(view.owners(partition), cluster_.self) ||
           contains(view.next_owners(partition), cluster_.self);
  }
  bool may_read(uint64_t epoch, uint32_t partition, uint64_t flush) const {
    return takes(epoch, partition, flush) && !disk_.is_doubtful && cleared_.may_read() &&
           disk_.last_flush >= flush;
  }

 private:
  Runtime& runtime_;
  const ClusterState& cluster_;
  const DiskState& disk_;
  ClearedPartitions cleared_;
};

}  // namespace torc::node

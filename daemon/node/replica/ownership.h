// Ownership: whether a request, by the epoch that it is stamped with, is for this daemon's copy of
// a partition, and whether that copy may be read. Used by the parts of this room.
#pragma once

#include <cstdint>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/disk_state.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/replica/cleared_partitions.h"

namespace torc::node {

class Ownership {
 public:
  Ownership(Runtime& runtime, const ClusterState& cluster, const DiskState& disk)
      : runtime_(runtime), cluster_(cluster), disk_(disk), cleared_(runtime, cluster) {}

  // What the disk holds of ClearedPartitions.
  void start(uint64_t cleared) { cleared_.start(cleared); }
  // REQUIRES: called before any request of this view.
  void on_view_changed() { cleared_.on_view_changed(); }

  // Since `epoch` neither the partition's owners nor their roles have changed, so the sender
  // addresses the same ones as this daemon would, and this daemon is one of them. Nor was there a
  // flush.
  bool takes(uint64_t epoch, uint32_t partition, bool passes_flush = false) const {
    const ClusterView& view = *cluster_.view;
    if (epoch > view.epoch() || partition >= view.partitions()) return false;
    if (epoch < view.epoch() && runtime_.keeps(Rule::kStamp) &&
        epoch < (passes_flush ? view.changed_at(partition) : view.valid_from(partition))) {
      return false;
    }
    return contains(view.owners(partition), cluster_.self) ||
           contains(view.next_owners(partition), cluster_.self);
  }
  bool can_read() const {
    return !disk_.is_doubtful && cleared_.may_read() &&
           disk_.last_flush == cluster_.view->last_flush();
  }
  // A read that was taken under `epoch` may have missed what a later flush hides.
  bool has_flushed_since(uint64_t epoch) const { return epoch < cluster_.view->last_flush(); }

 private:
  Runtime& runtime_;
  const ClusterState& cluster_;
  const DiskState& disk_;
  ClearedPartitions cleared_;
};

}  // namespace torc::node

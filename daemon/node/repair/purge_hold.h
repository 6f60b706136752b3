// PurgeHold: keeps purges below the writes that members keep at level sloppy (handoff.h), so that
// such a write still meets every deletion that is newer. Each member tells in its gossip how old
// its kept writes are. One that is not heard may have kept any write since it last was. Used by the
// Comparer.
#pragma once

#include <cstdint>
#include <map>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/health_state.h"

namespace torc::node {

class PurgeHold {
 public:
  PurgeHold(const Runtime& runtime, const ClusterState& cluster, const HealthState& health,
            const DiskState& disk)
      : runtime_(runtime), cluster_(cluster), health_(health), disk_(disk) {}

  void on_gossip(const pb::Envelope& message);
  void on_view_changed();

  // The time (HLC) before which no member keeps a write. A member does not count once it has held
  // that back for RepairConfig::purge_hold, by the monotonic clock, since the others can jump. None
  // does while a member needs the room that purges make.
  uint64_t limit();

 private:
  struct Hold {
    uint64_t hlc = 0;  // 0: the member was not heard yet
    Instant since{};
  };

  void note(NodeId member, uint64_t hlc);
  bool lacks_room(NodeId member) const;

  const Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  const DiskState& disk_;
  std::map<NodeId, Hold> holds_;  // of the members that are not out
};

}  // namespace torc::node

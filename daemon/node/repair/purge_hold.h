// PurgeHold: keeps purges below the writes that members keep at level sloppy (handoff.h), so that
// such a write still meets every deletion that is newer. Each member tells in its gossip how old
// its kept writes are. One that is not heard may have kept any write since it last was. Used by the
// Comparer.
#pragma once

#include <cstdint>
#include <map>

#include "daemon/node/base/context.h"

namespace torc::node {

class PurgeHold {
 public:
  explicit PurgeHold(const NodeContext& context) : context_(context) {}

  void on_gossip(const pb::Envelope& message);
  void on_view_changed();

  // The time (HLC) before which no member keeps a write. It is behind the clock by at most
  // RepairConfig::purge_hold, and not at all while a member needs the room that purges make.
  uint64_t limit() const;

 private:
  bool lacks_room(NodeId member) const;

  const NodeContext& context_;
  std::map<NodeId, uint64_t> told_;  // by the topology's members, each for itself
};

}  // namespace torc::node

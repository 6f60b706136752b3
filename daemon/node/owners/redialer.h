// Redialer: contacts members considered dead when a request needs one or when one of them sends a
// message, so that a healed network is usable before gossip's next attempt. Each member is
// contacted at most once per interval; one that refuses the connection counts as down for that
// long. Driven by the Coordinator and its Node.
#pragma once

#include <map>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class Redialer {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);

  Redialer(Runtime& runtime, const ClusterState& cluster) : runtime_(runtime), cluster_(cluster) {}

  // Contacts the member if that is due. Returns true while it may still answer; gossip reports when
  // it has.
  bool redial(NodeId id);
  // Called when the stream to this address has broken or was refused.
  void on_peer_lost(const Address& peer);

 private:
  struct Attempt {
    Instant at;
    bool refused = false;
  };

  Runtime& runtime_;
  const ClusterState& cluster_;
  std::map<NodeId, Attempt> attempts_;  // Only members of the topology have an entry.
};

}  // namespace torc::node

// WriteBrake: holds back the writes to a cache whose eviction is behind (limits/README.md). They go
// on in their order when it has caught up, or when they have waited long enough, so none is
// refused. Used by the Coordinator.
#pragma once

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/coordinator/batch.h"

namespace torc::node {

class WriteBrake {
 public:
  // The brake needs no timer, since the Node gets an input at each tick of its Limits.
  static constexpr Duration kWait = std::chrono::milliseconds(500);

  struct Held {
    std::vector<Command> commands;
    Batch::Mode mode;
    Instant until;
  };

  explicit WriteBrake(const ClusterState& cluster) : cluster_(cluster) {}

  // Takes the commands and returns true if they have to wait.
  bool holds(std::vector<Command>& commands, Batch::Mode mode, Instant now) {
    return cluster_.databases.slowed.any() && hold(commands, mode, now);
  }
  bool is_empty() const { return queues_.empty(); }
  // Returns commands that may go on now, if there are any.
  std::optional<Held> release(Instant now);

 private:
  bool hold(std::vector<Command>& commands, Batch::Mode mode, Instant now);

  const ClusterState& cluster_;
  std::map<Database, std::deque<Held>> queues_;  // None of them is empty.
};

}  // namespace torc::node

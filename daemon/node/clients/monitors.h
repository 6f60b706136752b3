// Monitors: whether a client of any member runs MONITOR, and the way of this daemon's commands to
// those. They travel as published messages, many in one. Driven by its Node.
#pragma once

#include <cstdint>
#include <string>

#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/pubsub/broker.h"

namespace torc::node {

class Monitors {
 public:
  Monitors(const Runtime& runtime, const ClusterState& cluster, Broker& broker)
      : runtime_(runtime), cluster_(cluster), broker_(broker) {}

  // Cheap enough for each turn of the loop.
  bool are_any();
  // Of another member have come.
  void on_interests() { next_look_ = {}; }
  // Takes the lines, unless publishers have to wait. REQUIRES: are_any().
  void show(std::string& lines);

 private:
  const Runtime& runtime_;
  const ClusterState& cluster_;
  Broker& broker_;
  bool are_any_ = false;
  uint64_t version_ = 0;  // of this daemon's Interests, at the last look
  Instant next_look_{};   // members die and return
};

}  // namespace torc::node

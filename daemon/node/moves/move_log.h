// MoveLog: tells in the log when data begins to move, when half of it has moved, and how it ended.
// One line for each, whatever number of epochs lies between. Driven by its Node.
#pragma once

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class MoveLog {
 public:
  MoveLog(Runtime& runtime, const ClusterState& cluster) : runtime_(runtime), cluster_(cluster) {}

  // `before` is the last view; null when there was none.
  void on_view_changed(const ClusterView* before);

 private:
  void log_end(const ClusterView& before);

  Runtime& runtime_;
  const ClusterState& cluster_;
  uint64_t transition_ = 0;  // 0: nothing moves
  uint32_t moving_ = 0;      // partitions, when it was first seen
  bool is_half_told_ = true;
  Instant began_at_{};
};

}  // namespace torc::node

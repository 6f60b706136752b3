// StatusOperation: asks every live member how much it stores and which epoch it has. It ends when
// all have answered or at its deadline, and passes on the replies it has. One that counts the keys
// of the cluster ends soon after it has enough counts. Owned by StatusDesk.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/runtime.h"

namespace torc::node {

class StatusOperation {
 public:
  using Replies = std::map<NodeId, pb::StatusReply>;
  // Receives the replies; called once. Members that did not answer are missing.
  using Sink = std::function<void(const Replies&)>;

  static constexpr Duration kTimeout = std::chrono::milliseconds(500);
  // With enough counts it waits for the rest as long as it has waited so far, and this.
  static constexpr Duration kGrace = std::chrono::milliseconds(50);

  StatusOperation(Runtime& runtime, const ClusterState& cluster, Part& owner, uint64_t operation,
                  Sink sink)
      : runtime_(runtime),
        cluster_(cluster),
        owner_(owner),
        operation_(operation),
        sink_(std::move(sink)) {}

  // This daemon's own reply comes through on_reply() as well. REQUIRES: the view is set.
  void start(pb::StatusRequest question, bool needs_only_counts);
  // True when the operation has ended.
  bool on_reply(NodeId from, const pb::StatusReply& reply);
  void on_deadline();

 private:
  Runtime& runtime_;
  const ClusterState& cluster_;
  Part& owner_;  // of the timer
  uint64_t operation_;
  Sink sink_;
  size_t asked_ = 0;  // including this daemon
  Replies replies_;
  bool lacks_counts_ = false;
  Instant began_{};
  Instant ends_at_{};
  Deadlines::Handle timer_ = 0;
};

}  // namespace torc::node

// StatusOperation: asks every live member how much it stores and which epoch it has. It ends when
// all have answered or at its deadline, and passes on the replies it has. Owned by StatusDesk.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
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

  StatusOperation(Runtime& runtime, const ClusterState& cluster, Part& owner, uint64_t operation,
                  Sink sink)
      : runtime_(runtime),
        cluster_(cluster),
        owner_(owner),
        operation_(operation),
        sink_(std::move(sink)) {}

  // This daemon's own reply comes through on_reply() as well. REQUIRES: the view is set.
  void start();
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
  Deadlines::Handle timer_ = 0;
};

// About how many live keys the whole cluster has: what those who answered hold is scaled by the
// share of the replicas they own. Nullopt: no owner has answered.
std::optional<uint64_t> cluster_keys(const ClusterView& view,
                                     const StatusOperation::Replies& replies);

}  // namespace torc::node

// SlotDirectory: keeps the table of masters by which clients of the cluster port are routed. The
// master of a partition is the first of its owners that serves there, so daemons that know the same
// have the same table (README.md). Driven by its Node.
#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class SlotDirectory final : public Part {
 public:
  // MOVED names a master only after it has stood for so long. By then gossip has told the other
  // daemons of it too, so that they do not send the client back.
  static constexpr Duration kRedirectDelay = std::chrono::seconds(3);

  SlotDirectory(Runtime& runtime, ClusterState& cluster) : runtime_(runtime), cluster_(cluster) {}

  // The view has changed, or what gossip knows of a member.
  void on_members_changed() { has_news_ = true; }
  // To be called after every input, when gossip knows whether this daemon is ready. Returns whether
  // it has begun to redirect the clients of some partition.
  bool follow_up(bool serves, bool trusts_view) {
    if (runtime_.config.cluster_port == 0 || cluster_.view == nullptr) return false;
    return (has_news_ || serves != serves_ || trusts_view != trusts_view_) &&
           renew(serves, trusts_view);
  }
  void on_deadline(uint64_t /*cookie*/) override {
    timer_ = 0;
    has_news_ = true;
  }

 private:
  struct Tenure {
    NodeId master{};
    Instant since{};
  };

  bool renew(bool serves, bool trusts_view);

  Runtime& runtime_;
  ClusterState& cluster_;
  bool has_news_ = false;
  bool serves_ = false;
  bool trusts_view_ = false;
  std::vector<Tenure> tenures_;  // by partition
  Deadlines::Handle timer_ = 0;  // until the next master has stood for long enough
};

}  // namespace torc::node

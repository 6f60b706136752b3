// Cleanup: deletes the data of partitions that this daemon no longer owns, some time after they
// were settled elsewhere, and after every start. It begins anew with each epoch, so a
// partition that comes back is left alone. So is one that no owner can serve: this may be its last
// copy. Driven by its Node.
#pragma once

#include <cstdint>
#include <vector>

#include "daemon/node/base/runtime/await.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/health_state.h"

namespace torc::node {

class Cleanup {
 public:
  static constexpr size_t kStep = 64;  // partitions of one request to the disk
  static constexpr Duration kRetry = std::chrono::seconds(10);

  Cleanup(Runtime& runtime, const ClusterState& cluster, const HealthState& health)
      : runtime_(runtime), cluster_(cluster), health_(health) {}

  // The grace time begins anew.
  void on_view_changed();

 private:
  Task<> run();
  std::vector<uint32_t> moved_away() const;
  bool is_served(uint32_t partition) const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  Task<> task_;
};

}  // namespace torc::node

// Cleanup: deletes the data of partitions that this daemon no longer owns, some time after they
// were settled elsewhere, and after every start. It begins anew with each epoch, so a
// partition that comes back is left alone. So is one that no owner can serve: this may be its last
// copy. Driven by its Node.
#pragma once

#include <cstdint>
#include <vector>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/health_state.h"
#include "daemon/node/base/runtime.h"

namespace torc::node {

class Cleanup final : public Part {
 public:
  static constexpr size_t kStep = 64;  // partitions of one request to the disk
  static constexpr Duration kRetry = std::chrono::seconds(10);

  Cleanup(Runtime& runtime, const ClusterState& cluster, const HealthState& health)
      : runtime_(runtime), cluster_(cluster), health_(health) {}

  // The grace time begins anew.
  void on_view_changed();
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;
  void on_deadline(uint64_t cookie) override;

 private:
  // As many of `due_` as make a step.
  void drop_next();
  bool is_served(uint32_t partition) const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  std::vector<uint32_t> due_;  // partitions that are yet to be deleted in this epoch
  bool dropping_ = false;      // the disk has not answered
  Deadlines::Handle timer_ = 0;
};

}  // namespace torc::node

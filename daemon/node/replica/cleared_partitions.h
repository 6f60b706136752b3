// ClearedPartitions: lets this daemon begin with nothing where it becomes a new owner. What it
// still holds of such a partition, from earlier times, is dropped before any write of the
// transition enters the storage queue: records that were deleted and purged since would come back.
// Used by the Replica only.
#pragma once

#include <cstdint>
#include <string_view>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class ClearedPartitions final : public Part {
 public:
  ClearedPartitions(Runtime& runtime, const ClusterState& cluster)
      : runtime_(runtime), cluster_(cluster) {}

  void start(uint64_t stored) { transition_ = stored; }
  void on_view_changed();
  // Reads overtake writes on their way to the disk, and would still see what is to go.
  bool may_read() const { return dropping_ == 0; }

  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;

 private:
  enum Request : uint64_t { kDrop, kNote };

  Runtime& runtime_;
  const ClusterState& cluster_;
  uint64_t transition_ = 0;
  uint32_t dropping_ = 0;  // requests that the disk has not answered
};

}  // namespace torc::node

// DamageSurvey: reads the first record of each partition that this daemon owns, one after the
// other. A table that does not open hides nearly all partitions, and the comparison of the copies
// would take a minute to tell. Driven by the Repairer.
#pragma once

#include <cstdint>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/disk_state.h"
#include "daemon/node/base/owners.h"
#include "daemon/node/base/runtime.h"

namespace torc::node {

class DamageSurvey final : public Part {
 public:
  DamageSurvey(Runtime& runtime, const ClusterState& cluster, DiskState& disk)
      : runtime_(runtime), cluster_(cluster), disk_(disk) {}

  // The store has reported damage. REQUIRES: the view is set.
  void start() { read_from(0); }
  bool is_running() const { return reads_ > 0; }
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override {
    --reads_;
    const auto partition = static_cast<uint32_t>(cookie);
    disk_.note_read(partition, result.status, false);
    read_from(partition + 1);
  }

 private:
  void read_from(uint32_t partition) {
    for (; partition < cluster_.view->partitions(); ++partition) {
      if (!contains(cluster_.view->owners(partition), cluster_.self)) continue;
      ++reads_;
      return runtime_.submit(*this, partition,
                             storage::ReadBlock{.partitions = {partition}, .records_max = 1});
    }
  }

  Runtime& runtime_;
  const ClusterState& cluster_;
  DiskState& disk_;
  uint32_t reads_ = 0;  // at the store
};

}  // namespace torc::node

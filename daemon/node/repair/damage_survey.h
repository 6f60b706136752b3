// DamageSurvey: reads the first record of each partition that this daemon owns, one after the
// other. A table that does not open hides nearly all partitions, and the comparison of the copies
// would take a minute to tell. Driven by the Repairer.
#pragma once

#include <cstdint>

#include "daemon/node/base/runtime/await.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/owners.h"

namespace torc::node {

class DamageSurvey {
 public:
  DamageSurvey(Runtime& runtime, const ClusterState& cluster, DiskState& disk)
      : runtime_(runtime), cluster_(cluster), disk_(disk) {}

  // The store has reported damage. REQUIRES: the view is set.
  void start() { surveys_.start(survey()); }
  bool is_running() const { return !surveys_.empty(); }

 private:
  Task<> survey() {
    for (uint32_t partition = 0; partition < cluster_.view->partitions(); ++partition) {
      if (!contains(cluster_.view->owners(partition), cluster_.self)) continue;
      const storage::ReadBlock first{.partitions = {partition}, .records_max = 1};
      disk_.note_read(partition, (co_await result_of(runtime_, first)).status, false);
    }
  }

  Runtime& runtime_;
  const ClusterState& cluster_;
  DiskState& disk_;
  TaskGroup surveys_{runtime_};
};

}  // namespace torc::node

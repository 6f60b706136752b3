// BackupDesk: answers TORC.BACKUP: has this daemon's store copied on its disk, lists and deletes
// such copies. A copy tells of which cluster, epoch and ring it is, as TORC.RING does, so that a
// restore knows which copies are enough. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/disk_state.h"
#include "daemon/node/base/request.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/base/time_state.h"
#include "daemon/node/operators/ring_json.h"

namespace torc::node {

class BackupDesk final : public Part {
 public:
  static constexpr size_t kRunningMax = 16;

  BackupDesk(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
             const DiskState& disk, RingJson& ring)
      : runtime_(runtime), cluster_(cluster), time_(time), disk_(disk), ring_(ring) {}

  // REQUIRES: the view is set.
  void on_request(RequestId id, BackupRequest request);
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;

  size_t running() const { return running_.size(); }

 private:
  struct Running {
    RequestId id;
    bool creates;
  };

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  const DiskState& disk_;
  RingJson& ring_;
  std::map<uint64_t, Running> running_;  // by cookie, from 1
  uint64_t last_cookie_ = 0;
};

}  // namespace torc::node

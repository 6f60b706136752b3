// BackupDesk: answers TORC.BACKUP: holds this daemon's writes, has its store copied on its disk,
// and lists and deletes such copies. A copy that is made under a hold has exactly the writes from
// before the hold, and becomes a part only after it was read back (daemon/ctl/backup/README.md).
// Driven by its Node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/runtime/await.h"
#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/time_state.h"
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
  void on_deadline(uint64_t /*cookie*/) override { release(); }

  size_t running() const { return steps_.size() + creation_.size(); }

 private:
  struct Hold {
    int64_t id;
    Deadlines::Handle timer;
  };

  void hold(RequestId id, const BackupRequest& request);
  void release();
  Task<> create(RequestId id, BackupRequest request);
  Task<> run(RequestId id, storage::BackupStep step);
  // Why this store cannot be a part now; null if it can.
  const char* obstacle() const;
  void refuse(RequestId id, std::string why);
  void answer(RequestId id, const storage::StorageResult& result);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  const DiskState& disk_;
  RingJson& ring_;
  std::optional<Hold> hold_;
  TaskGroup drains_{runtime_};    // of holds whose earlier writes have not all reached the store
  TaskGroup creation_{runtime_};  // the one part that is being made
  TaskGroup steps_{runtime_};     // all other requests
};

}  // namespace torc::node

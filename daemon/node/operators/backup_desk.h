// BackupDesk: answers TORC.BACKUP: holds this daemon's writes, has its store copied on its disk,
// lists, sends and deletes such copies, and remembers when the last whole backup was made. A copy
// that is made under a hold has exactly the writes from before the hold, and becomes a part only
// after it was read back (daemon/ctl/backup/README.md). Driven by its Node.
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

  // `stored` is DurableState::last_backup().
  void start(const std::string& stored);
  // REQUIRES: the view is set.
  void on_request(RequestId id, BackupRequest request);
  void on_deadline(uint64_t /*cookie*/) override { release(); }

  size_t running() const { return steps_.size() + creation_.size(); }
  // Returns the age of the last whole backup that a tool has told this daemon of.
  std::optional<uint64_t> age_s() const;

 private:
  struct Hold {
    int64_t id;
    Deadlines::Handle timer;
  };

  void hold(RequestId id, const BackupRequest& request);
  void release();
  Task<> create(RequestId id, BackupRequest request);
  Task<> run(RequestId id, storage::BackupStep step);
  Task<> answer_checksum(RequestId id, storage::BackupStep step);
  void note_whole_backup(uint32_t age_s);
  void refuse(RequestId id, std::string why);
  void answer(RequestId id, storage::BackupStep::Kind kind, storage::StorageResult result);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  const DiskState& disk_;
  RingJson& ring_;
  std::optional<Hold> hold_;
  std::optional<uint64_t> whole_at_s_;  // the moment of the last whole backup, since the Unix epoch
  TaskGroup drains_{runtime_};    // of holds whose earlier writes have not all reached the store
  TaskGroup creation_{runtime_};  // the one part that is being made
  TaskGroup steps_{runtime_};     // all other requests
};

}  // namespace torc::node

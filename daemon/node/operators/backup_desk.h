// BackupDesk: answers TORC.BACKUP: holds this daemon's writes, has its store copied on its disk,
// and lists and deletes such copies. A copy that is made under a hold has exactly the writes from
// before the hold, and becomes a part only after it was read back (daemon/ctl/backup/README.md).
// Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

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
  void on_deadline(uint64_t /*cookie*/) override { release(); }

  size_t running() const { return running_.size() + (creation_ ? 1 : 0); }

 private:
  struct Running {
    RequestId id;
    bool flushes;
  };
  struct Hold {
    int64_t id;
    Deadlines::Handle timer;
  };
  // The one part that is being made.
  struct Creation {
    enum Stage : uint8_t {
      kDraining,    // the writes from before the hold are on their way to the store
      kDrafting,    // the store takes its checkpoint; the hold ends with that
      kChecking,    // the draft is read back, a piece at a time, so that scans go on
      kDiscarding,  // instead: the hold had lapsed, and the draft may have later writes
    };
    RequestId id;
    storage::BackupStep step;
    bool needs_hold;
    Stage stage = kDraining;
  };

  void hold(RequestId id, const BackupRequest& request);
  void release();
  void create(RequestId id, BackupRequest request);
  void advance(const storage::StorageResult& result);
  void enter(Creation::Stage stage, storage::BackupStep::Kind kind);
  // Why this store cannot be a part now; null if it can.
  const char* obstacle() const;
  void write_nothing(uint64_t cookie);
  void refuse(RequestId id, std::string why);
  void answer(RequestId id, const storage::StorageResult& result);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  const DiskState& disk_;
  RingJson& ring_;
  std::optional<Hold> hold_;
  size_t drains_ = 0;  // holds whose earlier writes have not all reached the store
  std::optional<Creation> creation_;
  std::map<uint64_t, Running> running_;  // all other requests, by cookie
  uint64_t requests_ = 0;
};

}  // namespace torc::node

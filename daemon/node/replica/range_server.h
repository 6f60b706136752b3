// RangeServer: lists the keys of this daemon's copy of a partition, a range at a time, for scans
// and comparisons. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "daemon/node/base/shared/topology_hooks.h"
#include "daemon/node/replica/answers.h"
#include "daemon/node/replica/disk_guard.h"
#include "daemon/node/replica/ownership.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

class RangeServer final : public Part {
 public:
  // A request is refused while so many others wait for storage, or one has waited so long. Scans go
  // on without a slow owner, and would otherwise fill its queue.
  static constexpr size_t kWaitingMax = 2048;
  static constexpr Duration kWaitMax = std::chrono::seconds(1);

  RangeServer(Runtime& runtime, const ClusterState& cluster, DiskState& disk,
              const ExpiryClock& expiry, const Ownership& ownership, DiskGuard& guard,
              TopologyHooks& hooks)
      : runtime_(runtime),
        cluster_(cluster),
        disk_(disk),
        expiry_(expiry),
        ownership_(ownership),
        guard_(guard),
        hooks_(hooks) {}

  // REQUIRES: the view is set.
  void on_request(const pb::Envelope& message);
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;

 private:
  struct Pending {
    Asker asker;
    uint64_t operation;
    uint32_t partition;
    Instant since;
    std::optional<Database> database;
  };

  void reply(const Pending& request, pb::ReplicaStatus status, storage::ReadRangeResult range = {});

  Runtime& runtime_;
  const ClusterState& cluster_;
  DiskState& disk_;
  const ExpiryClock& expiry_;
  const Ownership& ownership_;
  DiskGuard& guard_;
  TopologyHooks& hooks_;
  // The cookies count up, so the oldest request is the first.
  std::map<uint64_t, Pending> pending_;
  uint64_t last_cookie_ = 0;
};

}  // namespace torc::node

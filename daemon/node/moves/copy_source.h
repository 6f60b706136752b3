// CopySource: serves the data that moves from this daemon to others, block by block, from a
// snapshot of its own for each session. It serves only a transition that it has adopted, and takes
// the snapshot behind everything accepted before: a write stamped with an older epoch is in the
// snapshot or is refused. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "daemon/node/base/runtime/await.h"
#include "daemon/node/base/shared/throttle.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/util/token_bucket.h"
#include "daemon/node/epochs/topology_keeper.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

class CopySource {
 public:
  static constexpr size_t kSessionsMax = 2;  // at once; more receivers wait
  // A receiver that asks for nothing for so long loses its session; it may begin another.
  static constexpr Duration kIdleMax = std::chrono::seconds(10);

  CopySource(Runtime& runtime, const ClusterState& cluster, DiskState& disk,
             const ExpiryClock& expiry, TopologyKeeper& keeper, Throttle& throttle)
      : runtime_(runtime),
        cluster_(cluster),
        disk_(disk),
        expiry_(expiry),
        keeper_(keeper),
        throttle_(throttle) {}

  void on_request(const pb::Envelope& message);
  void on_view_changed();

 private:
  struct Session {
    explicit Session(Runtime& runtime) : timer(runtime) {}

    NodeId receiver;
    Address address;
    uint64_t number = 0;  // the receiver's own
    uint64_t snapshot = 0;
    bool is_closed = false;
    std::optional<pb::CopyRequest> request;  // that is not answered
    Instant used_at;
    TokenBucket bucket;
    Timer timer;
  };

  // Whether all that is asked for moves from here in the transition that runs.
  bool can_serve(const pb::CopyRequest& request) const;
  void reply(const Address& to, const pb::CopyRequest& request, pb::CopyReply::Status status);
  // It is never cancelled: a snapshot that is being taken has to be closed, too.
  Task<> serve(std::shared_ptr<Session> session);
  void close(Session& session);
  // False when the session is over: the receiver has everything, or there is no snapshot.
  bool answer(Session& session, const pb::CopyRequest& request, storage::StorageResult& result);

  Runtime& runtime_;
  const ClusterState& cluster_;
  DiskState& disk_;
  const ExpiryClock& expiry_;
  TopologyKeeper& keeper_;
  Throttle& throttle_;
  std::map<NodeId, std::shared_ptr<Session>> sessions_;  // by receiver; those that are not closed
  uint64_t rate_max_ = 0;                                // bytes/s of each stream
  TaskGroup serving_{runtime_};
};

}  // namespace torc::node

// CopySource: serves the data that moves from this daemon to others, block by block, from a
// snapshot of its own for each session. It serves only a transition that it has adopted, and takes
// the snapshot behind everything accepted before: a write stamped with an older epoch is in the
// snapshot or is refused. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/disk_state.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/base/throttle.h"
#include "daemon/node/base/token_bucket.h"
#include "daemon/node/epochs/topology_keeper.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

class CopySource final : public Part {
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
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;
  void on_deadline(uint64_t cookie) override;

 private:
  struct Session {
    uint64_t number = 0;  // the receiver's own
    uint64_t id = 0;      // cookie of its timer and requests to the disk
    Address receiver{};
    uint64_t snapshot = 0;
    bool is_open = false;                      // the snapshot is taken
    std::optional<pb::CopyRequest> request{};  // that is not answered
    bool reading = false;
    Instant used_at{};
    TokenBucket bucket{};
    Deadlines::Handle timer = 0;
  };
  using Sessions = std::map<NodeId, Session>;  // by receiver

  // Whether all that is asked for moves from here in the transition that runs.
  bool can_serve(const pb::CopyRequest& request) const;
  void reply(const Address& to, const pb::CopyRequest& request, pb::CopyReply::Status status);
  void open(NodeId receiver, const Address& address, const pb::CopyRequest& request);
  void close(Sessions::iterator at);
  void read(Session& session);
  // Answers the receiver. False when the session is over: it has everything, or there is no
  // snapshot.
  bool on_read(Session& session, storage::StorageResult& result);
  Sessions::iterator find(uint64_t id);

  Runtime& runtime_;
  const ClusterState& cluster_;
  DiskState& disk_;
  const ExpiryClock& expiry_;
  TopologyKeeper& keeper_;
  Throttle& throttle_;
  Sessions sessions_;
  uint64_t last_id_ = 0;
  uint64_t rate_max_ = 0;  // bytes/s of each stream
};

}  // namespace torc::node

// CatchUp: brings a disk that has gone back in time up to date, when an operator has accepted it.
// Before it serves again, it joins all that the other owners hold with its own records. Else two
// such disks would be a quorum without the writes of a third, and later writes would replace
// these. From a member that returns later it copies only the partitions that are purged further.
//
// Such a disk can hold values whose tombstones the other owners have purged since. Where a source
// has purged further, up to a version w, the disk drops what it held at or below w. Nothing is lost
// by that: all owners held the same when they purged, so the source has whatever still lives there.
//
// This is both sides. A source keeps no session, and serves even while its own disk is in doubt:
// its records and its w are of one moment. There is no rate limit, since the asker serves nothing
// meanwhile. Driven by its Node, as DiskDoubt says.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "daemon/node/base/runtime/await.h"
#include "daemon/node/base/shared/purge_fence.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/moves/copy_stream.h"

namespace torc::node {

class CatchUp {
 public:
  static constexpr size_t kPartitionsAtOnce = 256;  // of one request
  static constexpr Duration kAskAgain = std::chrono::milliseconds(500);
  // A source is given up after so many requests in a row without an answer.
  static constexpr int kUnansweredMax = 10;
  // The same in a copy of all partitions from a source that runs: that would begin anew.
  static constexpr int kUnansweredOfAllMax = 120;

  CatchUp(Runtime& runtime, const ClusterState& cluster, const HealthState& health, DiskState& disk,
          PurgeFence& fence)
      : runtime_(runtime), cluster_(cluster), health_(health), disk_(disk), fence_(fence) {}

  // Does nothing while one runs. Unless it `wants_all` and has room, only the partitions that the
  // source has purged further are copied.
  void begin(NodeId source, bool wants_all);
  struct End {
    NodeId source;
    bool is_whole = false;  // else the source fell silent, or the disk refused
    bool wanted_all = false;
  };
  // Once for each begin(). What was stored becomes durable with the next WriteMeta.
  std::optional<End> take_end() { return std::exchange(end_, std::nullopt); }

  void on_request(const pb::Envelope& message);
  void on_reply(pb::Envelope& message);

 private:
  Task<> copy_all();
  // False, for these two: the source fell silent, or the disk refused.
  Task<bool> copy(std::vector<uint32_t> partitions);
  // Until `reply_` has the next block. `purged`: of the stream's partitions, here.
  Task<bool> ask(std::span<const uint64_t> purged);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  DiskState& disk_;
  PurgeFence& fence_;
  NodeId source_{};  // none: nothing runs
  bool wants_all_ = false;
  bool has_room_for_all_ = true;
  std::optional<CopyStream> stream_;
  std::optional<pb::CopyReply> reply_;
  int unanswered_ = 0;
  Timer timer_{runtime_};  // set while a request is under way
  std::optional<End> end_;
  std::vector<Address> askers_;  // one read for each member at a time
  Task<> task_;
};

}  // namespace torc::node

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
#include <map>
#include <optional>
#include <utility>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/disk_state.h"
#include "daemon/node/base/health_state.h"
#include "daemon/node/base/purge_fence.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/moves/copy_stream.h"

namespace torc::node {

class CatchUp final : public Part {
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
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;
  void on_deadline(uint64_t cookie) override;

 private:
  enum Task : uint64_t { kReadPurged, kStore, kServe };
  struct Asker {
    Address address;
    pb::CopyRequest request;
  };

  // Goes on with the next partitions that both own.
  void next_stream();
  void on_purged(const storage::StorageResult& result);
  void ask();
  void end(bool is_whole);
  void serve(const Asker& asker, storage::StorageResult& result);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  DiskState& disk_;
  PurgeFence& fence_;
  NodeId source_{};  // none: nothing runs
  bool wants_all_ = false;
  bool has_room_for_all_ = true;
  uint32_t next_partition_ = 0;
  std::optional<CopyStream> stream_;
  std::map<uint32_t, uint64_t> purged_;  // of the stream's partitions, here
  std::optional<uint32_t> has_gap_;      // the last partition that the source could not read whole
  int unanswered_ = 0;
  Deadlines::Handle timer_ = 0;  // set while a request is under way
  std::optional<End> end_;
  std::map<uint64_t, Asker> askers_;  // by cookie; one read for each member at a time
  uint64_t next_cookie_ = kServe;
};

}  // namespace torc::node

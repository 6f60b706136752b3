// ClockKeeper: creates the versions of this daemon's writes, below a ceiling that is stored first.
// No time is used twice, even across restarts, because a daemon starts above the last ceiling it
// stored. Used only by its Node, the Coordinator and the Replica.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/time_state.h"

namespace torc::node {

class ClockKeeper final : public Part {
 public:
  // The durable name under which the ceiling is kept, as a durable_counter.
  static constexpr std::string_view kCeilingName = "hlc_ceiling";
  // How far ahead of the cluster's time the ceiling is stored; it is raised when half is left.
  // A restart moves the clock of the whole cluster up to the ceiling.
  static constexpr int64_t kCeilingAheadMs = 4'000;
  // A clock that is ahead of the time gets less room, and a daemon that has just started less
  // again: a quarter of its uptime. So the leads of many restarts do not add up.
  static constexpr int64_t kRoomMsMin = 10;
  static constexpr int64_t kRoomMsMax = 1'000;
  static constexpr int64_t kMoveIntervalMs = 1'000;

  ClockKeeper(Runtime& runtime, const TimeState& time, const DiskState& disk)
      : runtime_(runtime), time_(time), disk_(disk) {}

  // `stored_ceiling` is the ceiling on disk, 0 if there is none. Begins to raise it, except in a
  // newcomer: its wall clock may be wrong, and it has seen no other yet.
  void start(uint64_t stored_ceiling);
  // Begins to raise the ceiling when little is left below it, so that minting does not wait.
  void keep_ahead();
  // From now on a hybrid clock that is ahead of the time, since some clock was wrong, goes on at
  // half the speed until the time has caught up. If it stood still, nothing would grow old enough
  // to be purged. All members together are no faster than one.
  void keep_moving();

  // A time that no other call ever returns, above everything the clock has seen. Nullopt while the
  // clock has reached the ceiling, which is then being raised, and while this daemon's disk is in
  // doubt. REQUIRES: started.
  //
  // It is odd for a weak write, and else even. Promises and the log of a key know a write by its
  // HLC alone. Of ballots that share one, only one gets a majority; a weak write asks for none.
  std::optional<uint64_t> mint(bool is_weak = false);

  // The cluster's time is being found, as after a start or a long pause, and the hybrid clock may
  // be far behind it: a version made now could lose to an older write. It lasts some seconds at
  // most.
  bool may_lag() const { return time_.is_searching; }

  // Whether this daemon would start above this time (HLC) if it was restarted now. If not, the
  // ceiling begins to rise.
  bool covers(uint64_t hlc);

  // Whether the ceiling rose since the last call, so that operations waiting for the clock can try
  // again. If storage failed, the next mint() tries to raise it again.
  bool take_raised() { return std::exchange(raised_, false); }

  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;
  void on_deadline(uint64_t cookie) override;

 private:
  // How far above the clock a new ceiling is, as a difference of HLCs.
  uint64_t room() const;
  void raise_ceiling();

  Runtime& runtime_;
  const TimeState& time_;
  const DiskState& disk_;
  int64_t started_at_ms_ = 0;  // monotonic
  uint64_t ceiling_ = 0;       // durable
  uint64_t moved_ = 0;         // the hybrid clock at the last keep_moving()
  bool raised_ = false;
  uint64_t proposed_ = 0;  // being stored; 0: no write is in flight
};

}  // namespace torc::node

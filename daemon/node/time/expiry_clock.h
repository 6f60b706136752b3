// ExpiryClock: decides which expiry times are past on this daemon. A key ends by the earliest that
// the cluster's time can be (interval_clock.h), and its lifetime begins at the latest; what was
// once past stays past, over restarts and clocks that go back. Used by the Replica and the
// Coordinator.
//
// The rule that no reader finds alive what an earlier one was told has expired:
//
// Each daemon keeps a *floor*: every expiry at or below it is past here for ever. It is durable
// before an answer to a read tells it, and rises only to times that the cluster's time has reached.
// An owner takes no renewal of a value that is past by its floor. A client is told "expired" when
// the end of the value is stored like any write, or when all owners hold the value and their floors
// have passed it: then no renewal is anywhere, or will be taken. And it is told "alive" only if the
// floor of an owner that has answered is below the expiry. A member that copies a partition raises
// its floor to those of its sources.
//
// When most clocks were ahead, and are right again, floors are ahead of the time, and a new key
// would be past at once. So all members go by the *majority floor*: the highest that enough of them
// have to be a majority of a key's owners. It goes on a little slower than the time, until that has
// caught up. Every message carries it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/time_state.h"

namespace torc::node {

// The expiry of a record for a time that a client names. Never 0, which is "never".
uint64_t expiry_at(int64_t ms);
// The same for a time from now. Unless it is in the future, it is long past: no owner whose time is
// slightly behind still finds the key.
uint64_t expiry_in(int64_t in_ms, uint64_t now_ms);

// All times are milliseconds since the Unix epoch, as in the records.
class ExpiryClock final : public Part {
 public:
  // The durable name under which the floor is kept, as a durable_counter.
  static constexpr std::string_view kFloorName = "expiry_floor";
  // Likewise the majority floor: after a restart the others who have it may be away.
  static constexpr std::string_view kMajorityFloorName = "majority_floor";
  static constexpr Duration kLookInterval = std::chrono::seconds(1);
  // A floor that is further ahead of this clock is one member's error, and no copy passes it on.
  static constexpr uint64_t kCredibleLeadMsMax = 60'000;

  ExpiryClock(Runtime& runtime, const ClusterState& cluster, TimeState& time)
      : runtime_(runtime), cluster_(cluster), time_(time) {}

  // With the two floors that the disk holds; 0 on an empty one.
  void start(uint64_t stored_floor, uint64_t of_majority = 0);

  // The time by which keys end; nullopt while the cluster's time is unknown.
  std::optional<uint64_t> now_ms() const;
  // The time at which a lifetime begins, never before now_ms(); nullopt unless the time is sure.
  // What a key has left counts from it, too: so that is never more than it was given.
  std::optional<uint64_t> begin_ms() const;
  // What has expired for sure, also without the time.
  uint64_t past_ms() const { return now_ms().value_or(floor()); }
  // What is past by the floor in one owner's reply, for those who do not ask for a majority of
  // floors. It can be slightly ahead of now_ms(), and a reader may have been told "expired" by it.
  // 0 if it is further ahead than clocks differ: then this owner alone was wrong.
  uint64_t past_by(uint64_t floor) const;
  // Whether a member that copies from the owner of this floor has to reach it.
  bool is_credible(uint64_t floor) const;
  // Durable.
  uint64_t floor() const { return time_.floor_ms; }

  // No renewal of a value that expires at or before it is taken. It is, or is becoming, the floor.
  uint64_t refused() const { return std::max(floor(), proposed_); }

  // Begins to raise the floor if this expiry is past, and above it.
  void judge(uint64_t expires_at);
  // Begins to raise the floor to one that another daemon has, unless it is as high or being raised:
  // then the caller tries again.
  void raise(uint64_t floor);

  // Another member has this floor.
  void on_peer_floor(NodeId peer, uint64_t floor);
  // It goes by this majority floor, which never falls, and so may have been under way for any time.
  void on_majority_floor(NodeId peer, uint64_t floor);
  // Finds the majority floor among the members' floors, and lets it run if it is ahead. Also
  // called when the view has changed.
  void count_floors();

  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;
  void on_deadline(uint64_t cookie) override;

 private:
  // This end of the cluster's time, but not before the majority floor.
  uint64_t not_before_floor(int64_t ms) const;
  // Of the time, by more than clocks differ.
  bool is_ahead(uint64_t floor) const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  TimeState& time_;
  std::map<NodeId, uint64_t> peer_floors_;  // as the members have last told
  uint64_t counted_floor_ = 0;              // by the last count_floors()
  uint64_t highest_floor_ = 0;              // likewise
  uint64_t proposed_ = 0;                   // being stored; 0 when no write is in flight
};

}  // namespace torc::node

// ExpiryClock: decides which expiry times are past on this daemon. A key lives by the cluster's
// time (ClockWatch), neither by this daemon's clock nor by the HLC; and what was once past stays
// past, over restarts and clocks that go back. Used by the Replica and the Coordinator.
//
// The rule that no reader finds alive what an earlier one was told has expired:
//
// Each daemon keeps a *floor*: every expiry at or below it is past here for ever. It is durable
// before an answer to a read tells it, and rises only to times that the cluster's time has reached.
// An owner that reads a record whose expiry is past by the cluster's time first raises its floor to
// it, and every answer carries the floor and the time. A reader says
//
//   "expired" when a majority of the owners have floors at or above the expiry;
//   "alive"   when it is ahead of the time, and so of the floor, of so many that the others are no
//             majority;
//   nothing   otherwise: it asks further owners, and the same again until their time has come.
//
// Suppose that a reader was told "expired". The floors of a majority were then at or above the
// expiry, and floors do not fall. Whoever reads later finds all of these so, and the rest is too
// few for "alive". An owner whose time is wrong is one of several, and can neither kill a key nor
// keep it.
//
// The stored floor is never ahead of the time, so a restart ends no key early. A member that copies
// a partition raises its floor to those of its sources.
//
// When the clocks of a majority were ahead, and are right again, floors are ahead of the time. Then
// this clock goes on from the floor, a little slower than the time, until that has caught up: if it
// stood still, no key that gets an expiry now would end before. Gossip carries the floors, and they
// rise all the while. The lifetime of a key is counted from the floor that a majority of its owners
// has reached, since they decide when it ends; a single owner may have been wrong. A daemon that
// has just started does not know the owners' floors. Therefore each
// daemon raises its own to what a majority of the members has, as it or any other member knows; and
// no lifetime counts from less than that, since owners that are away will rise to it.
//
// One floor can fall: a floor ahead of the time that too few members have to be a majority of any
// owners. No reader was told "expired" by it. If it stayed, a copy would pass it on and end new
// keys, and with one owner down no read of these could be decided. For the same reason a member
// that copies does not take such a floor over.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/base/time_state.h"
#include "daemon/node/time/clock_watch.h"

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
  // Likewise that of a majority: after a restart the others who have it may be away.
  static constexpr std::string_view kMajorityFloorName = "majority_floor";

  ExpiryClock(Runtime& runtime, const ClusterState& cluster, TimeState& time,
              const ClockWatch& watch)
      : runtime_(runtime), cluster_(cluster), time_(time), watch_(watch) {}

  // An alarm tells when it is far ahead of the time.
  static constexpr Duration kLookInterval = std::chrono::seconds(1);
  static constexpr uint64_t kAheadMsMax = 60'000;
  // A floor falls if it is further ahead of the others than this, and all of them still say so this
  // much later: by then none of them goes by the wrong time any more.
  static constexpr int64_t kLoneMs = 5000;
  // So long a member that copies waits for all to say so; then it takes the floor over.
  static constexpr int64_t kLoneWaitMsMax = 30'000;

  // With the two floors that the disk holds; 0 on an empty one.
  void start(uint64_t stored_floor, uint64_t of_majority = 0);

  // The cluster's time; nullopt while too few clocks were heard.
  std::optional<uint64_t> cluster_ms() const;
  // The cluster's time, but never back behind the floor; nullopt in the first moments of a daemon,
  // while it has not heard enough clocks.
  std::optional<uint64_t> now_ms() const;
  // The time that the keys of this partition live by, for those who answer clients; nullopt unless
  // may_end_keys().
  std::optional<uint64_t> now_for(uint32_t partition) const;
  // Whether that may be far too early for a lifetime to count from: owners that have not told their
  // floors may have the highest of the others, or that of this daemon; or too few were heard
  // since a sleep or start; or the time is a guess that may jump ahead. False unless
  // may_end_keys().
  bool may_be_behind(uint32_t partition) const;
  // Why no lifetime begins meanwhile.
  const char* behind_words() const;
  // Whether a time that now_for() gave, at most so long ago, has turned out to be too early. A
  // daemon that was cut off learns that from the first reply.
  bool was_behind(uint64_t time, Duration ago) const;
  // What is past by the floor in one owner's reply, for those who do not ask for a majority of
  // floors. It can be slightly ahead of now_for(), and a reader may have been told "expired" by it.
  // 0 if it is further ahead than clocks differ: then this owner alone was wrong.
  uint64_t past_by(uint64_t floor, uint32_t partition) const;
  // What is past here, and what all of these owners will let their floors rise to: the cluster's
  // time, or the lowest of their floors if all are ahead of it. REQUIRES: the time is known.
  uint64_t past_for_all(std::span<const NodeId> owners) const;
  // Whether it is more than the guess of a daemon that has heard too few clocks.
  bool may_end_keys() const { return watch_.may_end_keys(); }
  // What has expired for sure when it is `now`: by a mere guess, only what the floor covers.
  uint64_t past_at(std::optional<uint64_t> now) const {
    return now && may_end_keys() ? *now : floor_;
  }
  // Only the time could tell whether this expiry is past, and it is unknown or a mere guess.
  bool cannot_tell(uint64_t expires_at) const { return expires_at > floor_ && !may_end_keys(); }
  // After a sleep the floors of the others may have risen unheard, and the time may be ahead: no
  // lifetime begins meanwhile, and no leader ends one.
  bool has_just_woken() const {
    return watch_.has_just_woken() || watch_.awaits_confirmation() ||
           (lag_ && runtime_.now.at < lag_->all_wait_until);
  }
  // Durable.
  uint64_t floor() const { return floor_; }

  enum class Verdict {
    kSettled,  // it is past and at or below the floor, or it is not past, or the time is in doubt
    kRising,   // it is past, and the floor is being raised; take_ended() tells when to look again
    kUnknown,  // the time is not known yet
  };
  Verdict judge(uint64_t expires_at);

  // Another member has this floor now, and knows that a majority has `of_majority`.
  void on_peer_floor(NodeId peer, uint64_t floor, uint64_t of_majority = 0);
  // Only the latter, which never falls, and so may have been under way for any time.
  void on_majority_floor(NodeId peer, uint64_t floor);
  // Likewise, and that member counts as heard.
  void on_stream_probe(NodeId peer, uint64_t floor);

  // The cluster's time as that member has it; 0: it is not sure.
  void on_peer_time(NodeId peer, int64_t ms);
  // Floors stand still meanwhile, as for a daemon that is down: a machine can measure a suspension
  // too long, and would pass that on as the floor of a majority.
  void on_sleep(Duration slept);
  void on_view_changed(const ClusterView* before);

  // The floor that came last with a copy from this member, and when.
  struct SourceFloor {
    NodeId source;
    uint64_t ms = 0;
    int64_t told_at_ms = 0;  // monotonic
  };
  // The floor that this daemon must reach before it confirms these copies; nullopt: ask again
  // later. Lowers those of `floors` that turn out to be lone.
  std::optional<uint64_t> share_of(std::span<SourceFloor> floors);
  // Begins to raise the floor to one that another daemon has, unless it is as high or being raised:
  // then the caller tries again.
  void raise(uint64_t floor);

  // Whether an attempt to raise the floor has ended since the last call, well or not.
  bool take_ended() { return std::exchange(ended_, false); }

  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;
  void on_deadline(uint64_t cookie) override;

 private:
  struct PeerFloor {
    RunningFloor floor;
    bool is_ahead = false;  // of the time, when it was told
  };

  // Floors have stood still in a sleep, or while the daemon was down. It lasts until a majority was
  // heard, as some may have slept too; in a large cluster, until kHeardEnough others were. It
  // matters only while floors may be ahead of the time.
  struct Lag {
    Instant all_wait_until{};   // also keys without other owners
    uint64_t lead_ends_ms = 0;  // the time by which the floors from before the sleep are caught up
    std::set<NodeId> heard{};
  };
  static constexpr size_t kHeardEnough = 3;

  void note_heard(NodeId peer);
  // REQUIRES: the time is known.
  bool lags() const;
  uint64_t now_at(const RunningFloor& floor) const { return floor.at(runtime_.monotonic_ms()); }
  // Of the time, by more than clocks differ; any floor while that is unknown.
  bool is_ahead(uint64_t floor) const;
  // The highest that so many members have, as far as they have told.
  uint64_t floor_of(size_t members) const;
  // The time, or the highest floor that a majority of so many owners may have.
  uint64_t shared_floor(size_t owners) const;
  // Whether this member has told its floor kLoneMs after this monotonic time, or later.
  bool has_told(NodeId member, int64_t since_ms) const;
  bool have_all_told(int64_t since_ms) const;
  void drop_lone_floor();
  // Whether this floor is ahead of what enough members have, as far as they have told.
  bool seems_lone(uint64_t floor, size_t owners) const;
  // The highest that a majority of these members has, if those that have not told have `untold`.
  uint64_t floor_of_most(std::span<const NodeId> members, uint64_t untold) const;
  // Likewise of the owners of a partition, or the time. REQUIRES: that is known.
  uint64_t time_for(uint32_t partition, uint64_t untold) const;
  // Of any member; nullopt if it has not told.
  std::optional<uint64_t> floor_at(NodeId member) const;

  void store(uint64_t floor);
  void go_on_from(uint64_t floor);
  // This daemon's floor or that of a majority, and the time since then at this clock's lower speed.
  // Behind the cluster's time, unless that went back.
  uint64_t ahead_ms() const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  TimeState& time_;
  const ClockWatch& watch_;
  uint64_t floor_ = 0;
  uint64_t proposed_ = 0;  // being stored; 0 when no write is in flight
  bool ended_ = false;
  std::optional<int64_t> lone_since_ms_;     // monotonic
  std::optional<int64_t> waits_since_ms_;    // likewise, of share_of()
  std::map<NodeId, PeerFloor> peer_floors_;  // of the topology's members, as they last told
  std::optional<Lag> lag_;
  std::string ahead_alarm_;  // empty when there is none
};

}  // namespace torc::node

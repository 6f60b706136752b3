// IntervalClock: finds the cluster's time, as an interval around the median of the wall clocks of
// the voters and standbys. While most of these clocks are right, the interval is off by no more
// than they differ, whatever the others say. Driven by its Node, and the only writer of that
// interval in TimeState.
//
// A round is one gossip ping to each of them. An ack carries a wall clock that was read between the
// ping and the ack, so the acks of a majority bound the median. The interval is clamped to these
// bounds: if they are wide, as with one voter down and another one wrong, it stays with the clocks
// that agree with it. Between rounds it runs with the monotonic clock, and widens.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/time_state.h"

namespace torc::node {

// Where the median of `count` clocks is, whatever those read that are not in `known`. Of an even
// count both middle clocks are included. Nullopt unless `known` is a majority.
// REQUIRES: known.size() <= count.
std::optional<TimeInterval> median_of(std::span<const TimeInterval> known, size_t count);

// Fills in the clocks that a gossip datagram carries.
void tell_time(const TimeState& time, const Now& now, pb::Envelope& datagram);

class IntervalClock final : public Part {
 public:
  static constexpr Duration kTick = std::chrono::seconds(1);
  // While the time is not sure, each tick comes so soon and begins a round.
  static constexpr Duration kSearchTick = std::chrono::milliseconds(250);
  // Otherwise rounds are so far apart for each other voter, so a larger cluster costs no more.
  static constexpr Duration kPingGap = std::chrono::milliseconds(500);
  // Later acks do not count: clocks that are wrong in turns must not add up to a majority.
  static constexpr Duration kRoundMax = std::chrono::seconds(2);
  // Each end of the interval moves out by 1 ms in this time: 100 ppm.
  static constexpr Duration kDriftPeriod = std::chrono::seconds(10);
  // A longer pause may be a suspension, which a machine measures by a clock that can be wrong.
  static constexpr Duration kPauseMax = std::chrono::seconds(10);
  // Without the time, the end of TimeState::is_searching and the begin of has_no_time.
  static constexpr Duration kSearchMax = std::chrono::seconds(3);
  static constexpr Duration kSilenceMax = std::chrono::seconds(10);

  // `gossip` sends the pings.
  IntervalClock(Runtime& runtime, const ClusterState& cluster, TimeState& time,
                const DiskState& disk, membership::GossipEnv& gossip)
      : runtime_(runtime), cluster_(cluster), time_(time), disk_(disk), gossip_(gossip) {}

  // Forgets the time and looks for it: when this daemon has become a member, and after a pause of
  // more than kPauseMax. REQUIRES: gossip has started.
  void start();
  void on_view_changed();
  // Any gossip packet; only the acks of its own pings count.
  void on_gossip(const pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;

 private:
  struct Round {
    uint32_t sequence = 0;  // random, so that no ack from before a restart fits
    Instant began;
    std::vector<NodeId> members;
    std::map<NodeId, TimeInterval> clocks;  // ahead of the monotonic clock
  };

  void begin_round();
  void fall_back_on_voters();
  void ping(NodeId voter, uint32_t sequence);
  void clamp_to_median(const Round& round);
  void widen();
  // Sets all that follows from the interval.
  void publish();

  Runtime& runtime_;
  const ClusterState& cluster_;
  TimeState& time_;
  const DiskState& disk_;
  membership::GossipEnv& gossip_;
  std::deque<Round> rounds_;  // the oldest first
  Deadlines::Handle timer_ = 0;
  Instant next_round_at_;
  Instant widened_at_;
  Instant started_at_;
  Instant silent_since_;
  Instant confirmed_until_;  // so long the last majority that was heard counts as present
};

}  // namespace torc::node

// Availability: what a cluster can serve while some of its members are down or refuse requests, and
// what it can still bear. A partition is read and written at quorum while a majority of its owners
// do both. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "daemon/node/base/interface/condition_table.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/base/state/time_state.h"

namespace torc::node {

// Stands for Availability::to_string() at a daemon that has a ClusterState::dismissal.
inline constexpr const char* kDismissedWords =
    "this daemon is no longer a member, and waits until it reaches a majority of the members and "
    "of the new owners of its data";

// The members that are not alive, if no majority is left to confirm a suspicion: it then takes half
// a minute to become a verdict. Else none. REQUIRES: the view is set.
std::set<NodeId> probably_dead(const ClusterState& cluster);

// The reads that a member refuses while its disk is in doubt.
PartitionSet all_partitions(const ClusterView& view);
// Of this daemon. REQUIRES: the view is set.
Refusals refusals_of(const ClusterState& cluster, const TimeState& time, const DiskState& disk);

// `teller` finds that `member` keeps failing. A daemon does not count its own stalls, and forgets
// those of others when it restarts.
void note_flapping(const HealthState& health, NodeId teller, NodeId member,
                   std::map<NodeId, Refusals>& refusals);
// Notes bad links, cuts and flapping members, also as the other members have told.
void note_unreliable(const ClusterState& cluster, const HealthState& health,
                     std::map<NodeId, Refusals>& refusals);

// Gossip packets (pb::Envelope) and pb::StatusReply tell the same of their sender, all but `reads`.
template <typename Message>
void tell_refusals(const TimeState& time, const DiskState& disk, Message& message) {
  message.set_is_disk_low(disk.is_disk_low);
  message.set_is_disk_stuck(disk.is_disk_stuck());
  message.set_is_disk_slow(disk.pace == DiskPace::kSlow);
  message.set_is_damaged(disk.is_damaged);
  message.set_has_no_time(time.has_no_time);
  message.set_refuses_lifetimes(time.refuses_lifetimes());
  message.set_is_time_ahead(time.is_time_ahead);
}
template <typename Message>
void take_refusals(const Message& message, Refusals& refusals) {
  refusals.values = message.is_disk_low();
  refusals.is_damaged = message.is_damaged();
  refusals.lifetimes = message.refuses_lifetimes();
  refusals.pace = message.is_disk_stuck()  ? DiskPace::kStuck
                  : message.is_disk_slow() ? DiskPace::kSlow
                                           : DiskPace::kSound;
  refusals.time = message.has_no_time()     ? Refusals::Time::kUnknown
                  : message.is_time_ahead() ? Refusals::Time::kAhead
                                            : Refusals::Time::kRight;
}

struct Availability {
  uint32_t partitions = 0;
  uint32_t unavailable = 0;  // partitions without a majority of their owners, and `unreadable`
  // Partitions of which some keys cannot be read, although a majority of the owners serve.
  std::vector<uint32_t> unreadable{};
  bool needs_damaged = false;       // some partition has no majority without damaged stores
  bool needs_bad_link = false;      // likewise without `with_bad_links`
  bool needs_slow_disk = false;     // likewise without `slow`
  uint32_t full = 0;                // partitions that take no new values for want of disks
  uint32_t without_time = 0;        // partitions whose owners cannot decide which keys have expired
  uint64_t copies_missing = 0;      // of partitions, on members that are down or cannot read them
  uint32_t failures_survived = 0;   // of any more members, until a partition lacks something
  std::vector<std::string> down{};  // names of members
  std::vector<std::string> without_streams{};  // of these, those that gossip does not call down
  // Names of members that run, and refuse reads or values.
  std::vector<std::string> in_doubt{};  // all reads
  std::vector<std::string> unable_to_read{};
  std::vector<std::string> damaged{};   // these refuse nothing yet, but may after a restart
  std::vector<std::string> cut{};       // these refuse nothing, but not all others reach them
  std::vector<std::string> flapping{};  // these may be gone again at any moment
  std::vector<std::string> with_bad_links{};
  std::vector<std::string> with_bad_links_elsewhere{};
  std::vector<std::string> without_lifetimes{};
  std::vector<std::string> without_room{};
  std::vector<std::string> stuck{};
  std::vector<std::string> slow{};
  std::vector<std::string> time_unknown{};
  std::vector<std::string> time_ahead{};

  bool is_whole() const { return unavailable == 0 && full == 0 && without_time == 0; }
  // And no other request at quorum is known to fail.
  bool serves_all() const {
    return is_whole() && without_lifetimes.empty() && !needs_bad_link && !needs_slow_disk;
  }
  // Other than those that only streams do not reach.
  bool has_member_down() const { return down.size() > without_streams.size(); }
  // Those of the cluster as a whole.
  ConditionBits conditions(const ClusterView& view) const;
  // Takes HealthState::without_streams over.
  void note_streams(const ClusterState& cluster, const HealthState& health);
  // One sentence, also when nothing is wrong.
  std::string to_string() const;
};

// Members that are not in `refusals` refuse nothing.
Availability availability_of(const ClusterView& view, const std::function<bool(NodeId)>& runs,
                             const std::map<NodeId, Refusals>& refusals = {});

// What a change makes worse, in words for the operator; empty: nothing.
std::string service_lost(const ClusterView& before, const ClusterView& after,
                         const std::function<bool(NodeId)>& runs);

}  // namespace torc::node

// DialSchedule: when dead members are contacted again, so that a healed partition reunites and a
// starting cluster is complete soon. A member is contacted at most once per second, and only a few
// at a time. Used only by Gossip.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <tuple>
#include <vector>

#include "membership/instant.h"
#include "membership/node_id.h"

namespace torc::membership {

constexpr Duration kEagerDialInterval = std::chrono::seconds(1);
constexpr Duration kEagerDialPeriod = std::chrono::seconds(10);
// So many live members, those with the lowest ids, contact dead ones every second in a cluster of
// any size. An empty daemon at a member's address relies on that before it founds a cluster.
constexpr size_t kEagerDialers = 2;
// A daemon that joins a thousand members learns of most from the first answers. A thousand answers
// at once would overflow its socket.
constexpr size_t kDialsAtOnceMax = 16;
constexpr Duration kDialGap = std::chrono::milliseconds(100);

class DialSchedule {
 public:
  explicit DialSchedule(Duration redial_interval);

  // In a small cluster the interval is shorter, down to a second: all members together contact a
  // dead one four times a second. One that comes back on an old disk may not know where they are.
  void set_members(size_t members);

  // A member that the topology has just named may still be starting: due at once, then every second
  // for ten seconds, then like any other. `random`, any number, orders members that are due
  // together.
  void add_new(NodeId id, uint64_t random, Instant now);
  // Just declared dead, or has left: every redial interval.
  void add_dead(NodeId id, Instant now);
  // A rumor says that the member is alive: due as soon as allowed. Ignored if it is not on the
  // schedule.
  void hurry(NodeId id, Instant now);
  void remove(NodeId id);

  // The members to contact now, the longest due first, at most kDialsAtOnceMax; each is scheduled
  // again.
  std::vector<NodeId> on_time(Instant now);
  Instant next_deadline() const;

 private:
  struct Dial {
    Instant at;
    Instant eager_until;
    Instant allowed_at;  // a second after the last one
    uint64_t rank = 0;   // among those due together
  };
  using Place = std::tuple<Instant, uint64_t, NodeId>;

  void put(NodeId id, const Dial& dial);

  const Duration interval_max_;
  Duration redial_interval_;
  std::map<NodeId, Dial> dials_;
  std::set<Place> order_;  // of dials_, by time and rank
  Instant gap_ends_at_;
};

}  // namespace torc::membership

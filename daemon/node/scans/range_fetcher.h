// RangeFetcher: reads the next keys of a partition from its owners, for a scan or a comparison. It
// joins what the level's number of them answer, as far as all of these have looked, so that a key
// whose write was acknowledged is not missed. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "daemon/node/base/shared/topology_hooks.h"
#include "daemon/node/owners/round.h"
#include "daemon/node/scans/range_join.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

class RangeFetcher final : public Part {
 public:
  RangeFetcher(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
               const ExpiryClock& expiry, Links& links, Redialer& redialer, TopologyHooks& hooks)
      : runtime_(runtime),
        cluster_(cluster),
        time_(time),
        expiry_(expiry),
        links_(links),
        redialer_(redialer),
        hooks_(hooks),
        last_id_(runtime.env.random() >> 9) {}

  // `then` gets a ScanReply whose cursor is the position to go on at, or an error; not before this
  // returns.
  void read(uint32_t partition, RangeQuery query, InnerRequests::Then then);

  void on_reply(pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;
  // All begin anew, or those whose owners have changed.
  void restart(bool all);

 private:
  struct Reading {
    RequestId id;
    RangeQuery query;
    Instant began;
    Round round;
    Quorum quorum{};
    std::vector<storage::ReadRangeResult> ranges{};
    uint64_t past_ms = 0;  // the highest ExpiryClock::past_by() of the replies
    Deadlines::Handle timer = 0;
  };

  void start(Reading reading, uint32_t partition);
  // Enough for the quorum, unless one of them is silent. The others are asked when these are late.
  ReplicaSet first_owners(const Reading& reading) const;
  void ask(uint64_t operation, Reading& reading);
  void advance(uint64_t operation, Reading& reading);
  void wake_after(uint64_t operation, Reading& reading, Duration delay);
  void end(uint64_t operation, Reply reply);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  const ExpiryClock& expiry_;
  Links& links_;
  Redialer& redialer_;
  TopologyHooks& hooks_;
  std::map<uint64_t, Reading> readings_;  // by operation
  uint64_t last_id_;
  RoundTrips round_trips_;
  std::map<NodeId, Instant> heard_at_;  // their last ranges
  std::set<NodeId> silent_;             // were late with a range, and have sent none since
};

}  // namespace torc::node

// NodeMetrics: the counters and gauges of one Node, as /metrics, INFO and the simulator read them.
// A plain value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/interface/condition_table.h"
#include "daemon/node/base/util/latency.h"
#include "membership/gossip.h"
#include "storage/requests/partition_sizes.h"

namespace torc::node {

// A member as this daemon sees it.
struct MemberMetrics {
  std::string name;
  membership::Liveness liveness = membership::Liveness::kDead;
  uint64_t epoch = 0;          // as last heard; 0: nothing was heard
  uint64_t round_trip_us = 0;  // of pings, smoothed; 0: unknown
  membership::Tags tags{};
};

// Counters since start, and gauges.
struct NodeMetrics {
  bool ready = false;         // a member that can coordinate requests
  std::string_view unready;   // why it is not
  bool has_its_data = false;  // a full member, with a sound disk, and no data moves to it
  uint64_t epoch = 0;
  uint64_t digest = 0;
  uint32_t version = 0;            // of the cluster; 0 until this daemon is a member
  uint64_t partitions_moving = 0;  // whose data has yet to reach its new owners
  uint64_t copied_bytes = 0;       // stored here as the data of partitions that moved
  uint64_t served_bytes = 0;       // sent to members that copied from here
  uint64_t copy_rate = 0;          // bytes/s at present
  uint64_t stale_retries = 0;
  uint64_t read_repairs = 0;
  uint64_t hints = 0;  // writes kept for members that missed them
  uint64_t hint_bytes = 0;
  uint64_t partitions_to_compare = 0;  // whose copies are not known to be equal
  uint64_t closed_hlc = 0;             // of the PurgeFence
  uint64_t compared_bytes = 0;         // read to compare copies
  uint64_t purged_records = 0;         // deleted or expired ones that were dropped
  uint64_t expired_records = 0;        // of these, the expired ones
  uint64_t healed_records = 0;         // sent to owners that lacked them, without a read
  uint64_t replica_merges = 0;
  uint64_t replica_reads = 0;
  uint64_t replica_refusals = 0;  // malformed requests of peers
  uint64_t unknown_inputs = 0;    // of peers, which this release cannot read
  uint64_t absurd_clocks = 0;     // messages ignored: implausible clock
  uint64_t operations_running = 0;
  uint64_t blocked_clients = 0;
  uint64_t tracking_clients = 0;
  uint64_t tracked_keys = 0;
  uint64_t operation_bytes = 0;  // values and records held for them
  uint64_t members_alive = 0;
  uint64_t members_suspect = 0;
  uint64_t members_dead = 0;  // without those that are out and own nothing
  uint64_t members_out = 0;
  uint64_t local_health = 0;   // 0 well, up to 8
  uint64_t probes_failed = 0;  // without an answer
  uint64_t refutations = 0;    // of suspicions about this daemon
  uint64_t keys = 0;
  uint64_t bytes = 0;
  uint64_t uncompressed_bytes = 0;
  storage::PartitionSizes partition_sizes{};
  std::optional<uint64_t> room_for_moves{};  // bytes of the disk that data may move into
  std::optional<uint64_t> backup_age_s{};    // of the last whole backup that it was told of
  uint64_t alarms = 0;
  ConditionBits conditions{};  // those of the alarms, and those of the cluster before they are one
  uint64_t partitions = 0;
  uint64_t partitions_unavailable = 0;   // at quorum
  uint64_t partitions_full = 0;          // that take no new values at quorum
  uint64_t partitions_without_time = 0;  // whose owners cannot decide which keys have expired
  uint64_t copies_missing = 0;           // as in Availability
  uint64_t failures_survived = 0;        // of any more members
  std::string service;                   // the same in a sentence
  std::vector<MemberMetrics> members{};
  int64_t clock_ahead_ms = 0;     // of the cluster's time; negative: behind
  Latency replica_round_trips{};  // requests to other replicas, some of them

  // Whether clients should come here. Where only a part is missing no other daemon has more to
  // offer.
  bool is_useful() const { return ready && !is_cut_off(); }
  // From the owners of half of the partitions, or more.
  bool is_cut_off() const { return 2 * partitions_unavailable >= partitions; }
};

}  // namespace torc::node

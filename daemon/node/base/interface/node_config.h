// NodeConfig: what a Node is told at its start and never changes: who it is, how it becomes a
// member, and the limits of what it holds. A plain value.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/interface/rules.h"
#include "daemon/node/base/interface/versions.h"
#include "membership/address.h"
#include "membership/gossip.h"
#include "storage/tree/pages.h"

namespace torc::node {

// Values and messages up to this size are small. Larger ones need a permit (permits.h).
constexpr size_t kSmallBytesMax = 16 << 10;

// How copies are kept equal in the background (repair/comparer.h).
struct RepairConfig {
  Duration pass_interval = std::chrono::seconds(15);  // between two looks at all partitions
  Duration pass_delay = std::chrono::seconds(5);      // after a member has come or gone
  // Deleted and expired records are kept so long at least: a write that is on its way when its time
  // is closed has to begin anew.
  Duration purge_age = std::chrono::seconds(30);
  // And at most so much longer, for members that keep older writes at level sloppy, or are not
  // heard.
  Duration purge_hold = std::chrono::hours(3);
  // A partition that nobody writes is read again after so long, so that damage is found.
  Duration scrub_interval = std::chrono::days(7);
  // A partition that takes more of the disk than the first is compared in slices of at most the
  // second size. Owners remember no digests of slices, so smaller partitions are compared whole.
  uint64_t unsliced_bytes_max = 32 << 20;
  uint64_t slice_bytes = 4 << 20;
  // Of the nearest expiries, while they are notified. Beyond it, partitions are read more often.
  size_t expiry_queue_bytes = 32 << 20;
};

// A newcomer asks one member after the other to admit it.
constexpr Duration kJoinInterval = std::chrono::milliseconds(500);

// Daemons on different machines may share such a client address.
inline bool is_for_own_machine(const Address& client, const Address& peer) {
  return client.is_loopback() && !peer.is_loopback();
}

struct NodeConfig {
  std::string version = "unknown";  // of torc; shown to peers and operators
  std::string name;
  Address peer;             // as others reach it
  Address client;           // as clients reach it
  Address listens;          // for peers, where `peer` is forwarded to; empty: the same, or unknown
  std::string client_host;  // the host name by which clients call `client`; empty: it has none
  // Further ports at the host of `client`, for clients of a Redis Cluster and of a Sentinel; 0:
  // none.
  uint16_t cluster_port = 0;
  uint16_t sentinel_port = 0;
  uint32_t weight = 1;  // 0: it joins as a member without data
  std::string rack;
  membership::Tags tags;
  std::string sentinel_name = "torc";  // of the master for which clients ask
  // The operator has set them. They count only for a newcomer; a member warns if it has another
  // weight, and for its rack see epochs/rack_check.h.
  bool is_weight_given = false;
  bool is_rack_given = false;
  std::string former_rack;  // `rack` at the last start of this data directory that was accepted

  // An empty data directory needs exactly one of these two; a used one ignores both.
  bool bootstrap = false;
  Duration bootstrap_wait{};  // for calls of a cluster that knows this address (epochs/bootstrap.h)
  std::vector<Address> join;
  // The host names in --join, as HOST:PORT. `join` holds the addresses that they have had so far.
  std::vector<std::string> join_names;
  bool joins() const { return !join.empty() || !join_names.empty(); }
  std::vector<Address> left;  // taken out of `join`, since the cluster has moved away from there
  bool replace = false;       // with join: takes over the name and weight of a dead member
  // With join: if the seeds know no cluster, so many empty daemons found one (epochs/founder.h).
  uint32_t bootstrap_expect = 0;
  // Like `replace`, but only if a member has its name. Those who start it cannot know that.
  bool may_replace() const { return bootstrap_expect > 0 || weight == 0; }

  // A daemon that has lost data stops with kDataLost when others can give it a copy.
  bool self_repair = true;
  // It has lost its data, and takes over its own name: why, in words for the alarm. Empty: not so.
  std::string repairs;
  // Where and who it was then; zero: not known. It takes no other place.
  uint64_t former_cluster = 0;
  NodeId former_id{};

  // Only for a new cluster.
  uint32_t replication = 3;
  uint32_t partitions = 4096;
  std::string policy = "balanced";
  Duration out_after = std::chrono::minutes(15);  // of the autopilot; 0: never

  // How long data is kept after its partition was settled on other members.
  Duration cleanup_grace = std::chrono::seconds(60);

  size_t copy_block_bytes = 256 << 10;  // of moving data, sent at once; requests wait behind it

  RepairConfig repair;

  RuleSet rules;  // for the simulator only
  // The simulator lowers it, to have a daemon stand in for one of the previous release.
  uint32_t newest_version = kNewestVersion;

  membership::GossipConfig gossip;
  size_t operations_max = 100'000;    // client requests running at once; more are refused
  size_t permit_bytes = 48 << 20;     // of each semaphore (permits.h)
  size_t run_bytes_max = 1536 << 20;  // of one run; enough for all limits of a script together
  // Large messages that peers have yet to pull, and the pieces in which they do (parcels.h).
  size_t offered_bytes_max = 384 << 20;
  size_t piece_bytes = 64 << 10;
  // Replica requests waiting for storage, and their keys and records; more are refused with BUSY.
  size_t replica_requests_max = 65'536;
  size_t replica_bytes_max = 256 << 20;
  size_t transaction_keys_max = TransactionRequest::kKeysMax;  // of all large ones together
  size_t page_cache_bytes = 64 << 20;    // of large collections, at their coordinator
  size_t tracking_bytes_max = 64 << 20;  // of the keys that clients have cached
  size_t eviction_bytes = 32 << 20;      // of what is known of the keys of caches (limits/)
  storage::TreeLimits tree;              // smaller only in tests
  size_t promise_slots = 1 << 15;  // keys whose promises are remembered; fewer in the simulator
  // What counts as large; less only in the simulator. Of such a record one replica sends all, and
  // the others what it takes to compare.
  size_t summary_bytes_min = kSmallBytesMax;
};

}  // namespace torc::node

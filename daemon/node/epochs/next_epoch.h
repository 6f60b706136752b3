// The contents of the next epoch: the first one of a new cluster, and each later one from the one
// before and what is to change. The same input gives the same bytes on every machine. Pure; used by
// the proposer of an epoch, and by every daemon to check it.
//
// A change that gives partitions to other members opens a transition: the record then holds the
// table the data moves from and the one it moves to, until every partition is settled on its new
// owners or an abort settles the rest on the old ones.
#pragma once

#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "daemon/node/base/state/cluster_view.h"
#include "daemon/node/epochs/epoch_change.h"
#include "membership/topology.h"
#include "placement/claim.h"
#include "placement/ring_snapshot.h"

namespace torc::node {

constexpr uint32_t kRequestTimeoutMsMax = 5000;  // of a new cluster

struct NewCluster {
  uint64_t cluster_id = 0;
  uint64_t hash_seed = 0;
  std::vector<pb::TopologyMember> founders;
  uint32_t replication = 3;
  uint32_t partitions = 4096;
  std::string policy;
  uint64_t out_after_ms = 0;
  uint32_t version = kOldestVersion;
};

using SealedTopology = std::expected<std::shared_ptr<const membership::Topology>, std::string>;

inline constexpr const char* kBusyWords =
    "data is being moved to its new owners (torc migration shows it, torc abort ends it)";

// Epoch 1 without its ring; the founders are its members and voters.
pb::TopologyBody first_body(const NewCluster& cluster);
// The same with its ring.
SealedTopology first_epoch(pb::TopologyBody body);

// Members without data have come or gone; the ring and the others are the same, but for addresses.
bool differ_only_in_dataless(const pb::TopologyBody& one, const pb::TopologyBody& other);

// Whether the change is made while data moves; the move is then planned anew. Joins, replacements,
// removals and the autopilot do not wait, since the move may be waiting for them.
bool may_interrupt(const EpochChange& change);
// Force is for a lost majority, of all members or of the owners of some data.
bool is_force_needless(const ClusterView& view, const ChangeSteps& steps);

// The epoch after `view` with the change; or why there is none.
SealedTopology next_epoch(const ClusterView& view, const EpochChange& change);

// Of members, parameters and table: equal when an epoch means the same, whichever number it has.
uint64_t plan_digest(const ClusterView& view);
// What must still hold when a plan is committed: the digest of its result. During a move each
// cutover changes that, so it is the transition, which every other change of the members ends.
uint64_t plan_pin(const ClusterView& before, const ClusterView& after);

// The members that a new table names: those that neither leave nor are without data.
std::vector<placement::RingMember> claimants_of(const pb::TopologyBody& body);
// The table the claim policy gives them, who owned `previous`
// (null: nobody owned anything).
std::expected<placement::RingSnapshot, std::string> claim(const placement::RingSnapshot* previous,
                                                          const pb::TopologyBody& body);

}  // namespace torc::node

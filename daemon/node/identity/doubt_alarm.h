// What a daemon tells operators while its disk is not sound: why, and what ends that in this
// cluster. A pure function of what DiskDoubt has found.
#pragma once

#include <set>
#include <string>

#include "daemon/node/base/interface/condition_table.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/health_state.h"

namespace torc::node {

struct DoubtFindings {
  std::string lost{};           // in words; empty: nothing
  bool is_confirmed = false;    // by the others, or by an operator
  bool is_damaged = false;      // and that loss is not accepted
  bool is_forked = false;       // its topology was decided on an old copy of the disk
  bool is_contested = false;    // another process may run with its identity
  bool has_moved = false;       // to another peer address
  bool others_are_cut = false;  // from each other, so they cannot admit an empty daemon
  bool lacks_epoch = false;
  bool hands_over = false;  // what it can read, before it sets its store aside
  bool would_copy_wait = false;
  NodeId awaited_source{};     // to catch up with
  std::set<NodeId> sound{};    // members that can give a copy
  std::set<NodeId> damaged{};  // members that have lost data, too
};

struct DoubtAlarm {
  Symptom symptom;
  Facts facts{};
};

// `peer` is the address that this daemon advertises. REQUIRES: the view is set.
DoubtAlarm doubt_alarm(const Address& peer, const ClusterState& cluster, const HealthState& health,
                       const DiskState& disk, const DoubtFindings& found);

}  // namespace torc::node

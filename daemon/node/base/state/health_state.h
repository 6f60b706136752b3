// HealthState: which members can serve, beyond what gossip says of them. Written by the parts in
// health/; all other parts get it as const.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/refusals.h"
#include "storage/requests/partition_sizes.h"

namespace torc::node {

struct DiskUse {
  uint64_t bytes = 0;
  std::optional<uint64_t> room{};  // for data that moves there; nullopt: unknown
  storage::LargePartitions large{};
};

class HealthState {
 public:
  explicit HealthState(const ClusterState& cluster) : cluster_(cluster) {}

  // Daemons of another cluster have called this one lately. Set by ServiceWatch.
  bool is_called_by_others = false;
  // It has founded its cluster, and its --join names a daemon of another. Likewise.
  bool has_foreign_seed = false;
  // As the members have last told, this one included. Set by ServiceWatch.
  std::map<NodeId, Refusals> refusals{};
  // Members that are alive by their datagrams, and of no use for requests. Set by StreamWatch.
  std::set<NodeId> without_streams{};
  // The same of other members, as their probes have told. No set is empty. Set by StreamWatch.
  std::map<NodeId, std::set<NodeId>> others_without_streams{};
  // Members to which messages are slow by now, or only small ones pass. Set by StreamWatch.
  std::set<NodeId> with_bad_links{};
  std::map<NodeId, std::set<NodeId>> others_with_bad_links{};  // as their probes have told
  // Members that keep restarting or falling silent. Set by FlapWatch.
  std::set<NodeId> flapping{};
  // The same as other members find it. Set by StreamWatch.
  std::map<NodeId, std::set<NodeId>> others_flapping{};
  // Members that keep being held up, as they have last told, this one included. Set by StallWatch.
  std::set<NodeId> stalling{};
  // As their probes have told. Set by StreamWatch.
  std::map<NodeId, DiskUse> disks{};
  // Other members whose last message said that they are doubtful. Set by ServiceWatch.
  std::set<NodeId> doubtful_members{};

  // By what the member has told last.
  bool is_disk_stuck(NodeId id) const;
  // The members with which it has no streams; of another one, as its probes have told.
  const std::set<NodeId>& cuts_of(NodeId id) const;
  // It is the only member, and may run on the wrong directory.
  bool is_stray() const {
    return (is_called_by_others || has_foreign_seed) && cluster_.view->has_one_member();
  }
  // It is alive, and streams with it work, as far as is known.
  bool reaches(NodeId id) const { return cluster_.is_live(id) && !without_streams.contains(id); }

 private:
  const ClusterState& cluster_;
};

}  // namespace torc::node

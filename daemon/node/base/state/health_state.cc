#include "daemon/node/base/state/health_state.h"

namespace torc::node {

bool HealthState::is_disk_stuck(NodeId id) const {
  const auto told = refusals.find(id);
  return told != refusals.end() && told->second.pace == DiskPace::kStuck;
}

const std::set<NodeId>& HealthState::cuts_of(NodeId id) const {
  static const std::set<NodeId> kNone;
  if (id == cluster_.self) return without_streams;
  const auto told = others_without_streams.find(id);
  return told == others_without_streams.end() ? kNone : told->second;
}

}  // namespace torc::node

// AbortReport: what an abort has left: the partitions that had moved before it stay with their new
// owners, and one plan would make the table even again. Pure; told to whoever asked for the abort.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "daemon/node/base/state/cluster_view.h"

namespace torc::node {

struct AbortReport {
  uint32_t moved = 0;  // partitions
  // The plan's steps, or a removal by force, as they are typed; empty when nothing had moved.
  std::string next{};
  bool has_majority = true;  // false: too few voters run, and `next` is the removal by force
};

// `before` is any epoch of the transition, `after` the one that ended it.
AbortReport report_abort(const ClusterView& before, const ClusterView& after,
                         const std::function<bool(NodeId)>& runs);

}  // namespace torc::node

// The two steps that come before an upgrade is finalized: all members are asked whether they run
// the new release, and then told to mark their stores (epochs/README.md). Used by the ChangeDesk.
#pragma once

#include <optional>

#include "daemon/node/epochs/epoch_change.h"
#include "daemon/node/operators/status_desk.h"

namespace torc::node {

// Returns the change that may be proposed now. Without one, the client has got its error.
Task<std::optional<EpochChange>> mark_all_stores(Runtime& runtime, const ClusterState& cluster,
                                                 StatusDesk& status, RequestId client);

}  // namespace torc::node

// RANDOMKEY, made of scans: one of the few keys that follow a random cursor. Called by the Node.
#pragma once

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

// Answers with a ScanReply of one key, or of none. REQUIRES: the view is set.
void answer_random_key(Runtime& runtime, const ClusterState& cluster, RequestId client,
                       RandomKeyRequest request);

}  // namespace torc::node

// The answers to WAIT, WAITAOF and LASTSAVE: what an acknowledgment has promised already. A write
// may have more copies by now, but none has fewer. Pure functions.
#pragma once

#include <cstdint>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/state/cluster_view.h"

namespace torc::node {

// The Unix time, in seconds, until which acknowledged writes are on disk.
int64_t last_save_seconds(int64_t now_ms, bool syncs_each_write);

// One copy stands for Redis's master, and the others for its replicas.
Reply durability_reply(const ClusterView& view, int64_t now_ms, const DurabilityRequest& request);

}  // namespace torc::node

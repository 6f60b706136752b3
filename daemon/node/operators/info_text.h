// The answer to INFO, in Redis's format with the fields that its clients look at, and torc's own. A
// pure function of the Node's state; works before this daemon is a member.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/time_state.h"
#include "storage/requests/key_tally.h"

namespace torc::node {

// Whether the answer has the section of the keys, and whether the request names that.
bool shows_keys(const InfoRequest& request);
bool names_keys(const InfoRequest& request);

// `is_loading`: the daemon is not ready yet. Some clients send no commands until it is.
// `masters`: the answer is that of a Sentinel, with this line for each master.
std::string info_text(const Runtime& runtime, const ClusterState& cluster, const TimeState& time,
                      const NodeMetrics& metrics, Instant started, const InfoRequest& request,
                      bool is_loading = false, const std::optional<storage::KeyTally>& keys = {},
                      const std::vector<std::string>* masters = nullptr);

}  // namespace torc::node

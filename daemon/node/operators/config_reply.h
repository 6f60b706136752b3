// The settings of the cluster under the names that Redis gives them. Pure.
#pragma once

#include <string_view>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/state/cluster_view.h"

namespace torc::node {

// `view` is null before this daemon is a member, here and below.
const pb::DatabaseLimit& limit_in(const ClusterView* view, Database database);
// Returns the value of maxmemory-policy.
std::string_view policy_name(const pb::DatabaseLimit& limit);

TextReply config_reply(const ClusterView* view, const ConfigRequest& request);

}  // namespace torc::node

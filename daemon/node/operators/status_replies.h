// StatusReplies: what the members have told of themselves in one poll of the StatusDesk. Those that
// did not answer are missing.
#pragma once

#include <map>

#include "daemon/node/base/proto/peer.pb.h"
#include "membership/node_id.h"

namespace torc::node {

using StatusReplies = std::map<NodeId, pb::StatusReply>;

}  // namespace torc::node

// What TORC.PLAN shows of a change: what it would move, by the members' replies, and what speaks
// against it as the cluster stands now. Plain functions, called by the ChangeDesk.
#pragma once

#include <expected>
#include <string>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/time_state.h"
#include "daemon/node/operators/change_plan.h"
#include "daemon/node/operators/status_replies.h"

namespace torc::node {

// Empty unless members go, and some of those that stay say that their clock is wrong, and with
// those that do not answer they are most.
std::string clock_objection(const ClusterState& cluster, const TimeState& time,
                            const ChangeSteps& steps, const StatusReplies& replies);

// An error if the change makes no sense. One that only cannot be committed now has an objection.
std::expected<ChangePlan, ErrorReply> review_plan(const ClusterState& cluster,
                                                  const TimeState& time, const ChangeSteps& steps,
                                                  const StatusReplies& replies);

}  // namespace torc::node

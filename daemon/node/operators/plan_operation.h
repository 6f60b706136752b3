// PlanOperation: one TORC.PLAN. It computes what the change would do from the members' replies,
// stores the plan, and answers with its figures. A change that cannot be committed is shown with
// the reason, and not stored. Owned by the ChangeDesk.
#pragma once

#include <string>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/base/time_state.h"
#include "daemon/node/operators/change_plan.h"
#include "daemon/node/operators/plan_shelf.h"
#include "daemon/node/operators/status_operation.h"

namespace torc::node {

// Empty unless members go, and some of those that stay say that their clock is wrong, and with
// those that do not answer they are most.
std::string clock_objection(const ClusterState& cluster, const TimeState& time,
                            const ChangeSteps& steps, const StatusOperation::Replies& replies);

class PlanOperation {
 public:
  PlanOperation(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
                PlanShelf& shelf, RequestId client, ChangeSteps steps)
      : runtime_(runtime),
        cluster_(cluster),
        time_(time),
        shelf_(shelf),
        client_(client),
        steps_(std::move(steps)) {}

  // True when the operation has answered and ended. Otherwise the plan is being stored, with
  // `cookie`.
  bool start(const StatusOperation::Replies& replies, uint64_t cookie);
  // Answers; the operation has ended.
  void on_stored(const Status& status);
  // Likewise.
  void on_deadline();

 private:
  bool has_fewer_copies() const;
  // All that apply.
  void add_warnings(const StatusOperation::Replies& replies);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  PlanShelf& shelf_;
  const RequestId client_;
  const ChangeSteps steps_;
  ChangePlan plan_;
  std::string id_;
};

}  // namespace torc::node

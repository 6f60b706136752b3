// CommitOperation: TORC.COMMIT, and changes that need no plan. It finds the plan, here or at the
// member that made it, has its change proposed, and tells its client what became of it. Answered
// once: within kSearchMax when the plan is not found, else within that, StatusOperation::kTimeout
// and kProposalPatience. Owned by the ChangeDesk.
//
// States: start -> (on_answer | on_deadline)* -> check -> propose -> on_outcome
#pragma once

#include <memory>
#include <string>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/base/time_state.h"
#include "daemon/node/epochs/proposal.h"
#include "daemon/node/operators/plan_shelf.h"
#include "daemon/node/operators/status_desk.h"

namespace torc::node {

class CommitOperation {
 public:
  static constexpr Duration kAskAgain = std::chrono::milliseconds(400);
  static constexpr Duration kSearchMax = std::chrono::seconds(2);

  // `id` identifies the operation in messages, timers and proposals.
  CommitOperation(Runtime& runtime, const ClusterState& cluster, const TimeState& time, Part& owner,
                  PlanShelf& shelf, StatusDesk& status, const Propose& propose, RequestId client,
                  uint64_t id, std::string plan)
      : runtime_(runtime),
        cluster_(cluster),
        time_(time),
        owner_(owner),
        shelf_(shelf),
        status_(status),
        propose_(propose),
        client_(client),
        id_(id),
        plan_id_(std::move(plan)) {}

  void start();
  // Has this change proposed as it is; `words` describe it.
  void start(EpochChange change, std::string words);
  void on_answer(NodeId from, const pb::PlanAnswer& answer);
  void on_deadline();
  void on_outcome(const ProposalOutcome& outcome);

  const std::string& plan() const { return plan_id_; }
  bool is_proposing() const { return state_ == State::kChecking || state_ == State::kProposing; }
  // The client has its answer.
  bool finished() const { return state_ == State::kFinished; }

 private:
  enum class State { kSearching, kChecking, kProposing, kFinished };

  void ask();
  // Clocks may have changed since the plan was made.
  void check(const pb::Plan& plan);
  void propose();
  void answer(Reply reply);
  void fail(ErrorReply::Code code, std::string words);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  Part& owner_;  // of the timer
  PlanShelf& shelf_;
  StatusDesk& status_;
  const Propose& propose_;
  const RequestId client_;
  const uint64_t id_;
  const std::string plan_id_;
  State state_ = State::kSearching;
  NodeId maker_;
  pb::Plan plan_;
  StatusOperation::Replies replies_;
  std::string change_;                          // as text
  std::shared_ptr<const ClusterView> aborted_;  // of an abort: the view before it
  Instant search_until_;
  Deadlines::Handle timer_ = 0;
};

}  // namespace torc::node

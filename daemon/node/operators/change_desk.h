// ChangeDesk: handles operators' requests to plan, commit and abort changes of the topology, and
// gives other members the plans made here. Committed changes go to the EpochProposer, which decides
// about epochs. A commit is answered within kSearchMax, StatusDesk::kPollTimeout and
// kProposalPatience. Driven by its Node.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "daemon/node/base/runtime/await.h"
#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/time_state.h"
#include "daemon/node/epochs/proposal.h"
#include "daemon/node/operators/plan_shelf.h"
#include "daemon/node/operators/status_desk.h"

namespace torc::node {

class ChangeDesk {
 public:
  static constexpr size_t kOperationsMax = 64;                       // of each kind
  static constexpr Duration kPlanTimeMax = std::chrono::seconds(4);  // to ask members and store it
  // For the member that has made a plan.
  static constexpr Duration kAskAgain = std::chrono::milliseconds(400);
  static constexpr Duration kSearchMax = std::chrono::seconds(2);

  // Each call of `propose` is answered later by one on_outcome() with the same id.
  ChangeDesk(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
             StatusDesk& status, Propose propose)
      : runtime_(runtime),
        cluster_(cluster),
        time_(time),
        status_(status),
        propose_(std::move(propose)) {}

  // Called once, when this daemon has become a member.
  void start();
  // REQUIRES for the rest: started.
  void on_plan(RequestId id, const PlanRequest& request);
  void on_commit(RequestId id, const CommitRequest& request);
  void on_abort(RequestId id);
  void on_migration(RequestId id, const MigrationRequest& request);
  void on_autopilot(RequestId id, const AutopilotRequest& request);
  void on_finalize(RequestId id);
  void on_question(const pb::Envelope& message);
  void on_answer(const pb::Envelope& message);
  void on_outcome(const ProposalOutcome& outcome);

  size_t running() const { return plans_.size() + commits_.size() + proposed_.size(); }

 private:
  struct Search {
    NodeId maker;
    std::function<void(pb::PlanAnswer&)> then;
  };
  // A change whose client waits for the outcome.
  struct Proposed {
    RequestId client = 0;
    std::string words{};
    std::string plan{};                            // its id, if it has one
    std::shared_ptr<const ClusterView> aborted{};  // of an abort: the view before it
  };

  // Else the client has its error: there is no room, or the stored plans are not loaded yet.
  bool may_begin(RequestId id, size_t running);
  // Likewise, or another change is being agreed on.
  bool may_commit(RequestId id);
  Task<> plan(RequestId id, ChangeSteps steps);
  Task<> commit(RequestId id, std::string plan_id);
  Task<> finalize(Proposed proposed);
  // Here, or at the member that has made it.
  Task<std::expected<pb::Plan, ErrorReply>> find_plan(std::string plan_id);
  void propose(Proposal proposal, Proposed proposed);
  std::string decided_json(const Proposed& proposed, uint64_t epoch) const;
  void fail(RequestId id, ErrorReply::Code code, std::string words);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  StatusDesk& status_;
  const Propose propose_;
  PlanShelf shelf_{runtime_, cluster_, time_};
  std::map<uint64_t, Search> searches_;    // by operation
  std::map<uint64_t, Proposed> proposed_;  // likewise
  uint64_t last_operation_ = 0;
  size_t checking_ = 0;  // changes that ask the members first
  TaskGroup plans_{runtime_};
  TaskGroup commits_{runtime_};  // until they are proposed
};

}  // namespace torc::node

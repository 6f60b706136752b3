// ChangeDesk: handles operators' requests to plan, commit and abort changes of the topology, each
// as a small operation, and gives other members the plans made here. Committed changes go to the
// EpochProposer, which decides about epochs. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/base/time_state.h"
#include "daemon/node/operators/commit_operation.h"
#include "daemon/node/operators/plan_operation.h"
#include "daemon/node/operators/plan_shelf.h"
#include "daemon/node/operators/status_desk.h"

namespace torc::node {

class ChangeDesk final : public Part {
 public:
  static constexpr size_t kOperationsMax = 64;                       // of each kind
  static constexpr Duration kPlanTimeMax = std::chrono::seconds(4);  // to ask members and store it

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
  void on_question(const pb::Envelope& message);
  void on_answer(const pb::Envelope& message);
  void on_outcome(const ProposalOutcome& outcome);
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;
  void on_deadline(uint64_t cookie) override;

  size_t running() const { return plans_.size() + commits_.size(); }

 private:
  // Reserved cookies; all others are ids of operations.
  static constexpr uint64_t kLoad = 0;
  static constexpr uint64_t kTidy = 1;

  uint64_t next_operation();
  // Null when it cannot begin, which the client is told.
  CommitOperation* begin_commit(RequestId id, const std::string& plan);
  void settle(std::map<uint64_t, CommitOperation>::iterator at);
  // Answers with an error if there is no room, or if the stored plans are not loaded yet.
  bool may_begin(RequestId id, size_t running);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  StatusDesk& status_;
  const Propose propose_;
  PlanShelf shelf_{runtime_, cluster_, time_, *this};
  std::map<uint64_t, PlanOperation> plans_;  // by operation id
  std::map<uint64_t, CommitOperation> commits_;
  uint64_t last_operation_ = 0;
};

}  // namespace torc::node

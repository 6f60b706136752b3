#include "daemon/node/operators/change_desk.h"

#include <algorithm>
#include <utility>

namespace torc::node {
namespace {

// Operation ids are storage cookies, too.
constexpr uint64_t kOperationMask = (uint64_t{1} << 56) - 1;

}  // namespace

void ChangeDesk::start() {
  // Start at random, so that a reply to a request from before a restart matches no operation.
  last_operation_ = runtime_.env.random() & kOperationMask;
  shelf_.start(kLoad);
}

uint64_t ChangeDesk::next_operation() {
  do {
    last_operation_ = (last_operation_ + 1) & kOperationMask;
  } while (last_operation_ == kLoad || last_operation_ == kTidy);
  return last_operation_;
}

bool ChangeDesk::may_begin(RequestId id, size_t running) {
  const char* const reason = !shelf_.loaded() ? "this daemon has just started; ask again"
                             : running >= kOperationsMax
                                 ? "too many changes are being planned or committed"
                                 : nullptr;
  if (reason == nullptr) return true;
  runtime_.env.answer(id, ErrorReply{ErrorReply::kUnavailable, reason});
  return false;
}

void ChangeDesk::on_plan(RequestId id, const PlanRequest& request) {
  if (!may_begin(id, plans_.size())) return;
  const uint64_t operation = next_operation();
  const bool asked =
      status_.ask_cluster(id, [this, operation](const StatusOperation::Replies& replies) {
        const auto at = plans_.find(operation);
        if (at != plans_.end() && at->second.start(replies, operation)) plans_.erase(at);
      });
  if (!asked) return;  // the client has its answer
  plans_.try_emplace(operation, runtime_, cluster_, time_, shelf_, id, request.steps);
  runtime_.deadlines.set(runtime_.now.at + kPlanTimeMax, *this, operation);
}

CommitOperation* ChangeDesk::begin_commit(RequestId id, const std::string& plan) {
  if (!may_begin(id, commits_.size())) return nullptr;
  const bool busy =
      std::ranges::any_of(commits_, [](const auto& entry) { return entry.second.is_proposing(); });
  if (busy) {
    runtime_.env.answer(id, ErrorReply{ErrorReply::kBusy, "another change is being agreed on"});
    return nullptr;
  }
  const uint64_t operation = next_operation();
  return &commits_
              .try_emplace(operation, runtime_, cluster_, time_, *this, shelf_, status_, propose_,
                           id, operation, plan)
              .first->second;
}

void ChangeDesk::on_commit(RequestId id, const CommitRequest& request) {
  CommitOperation* const commit = begin_commit(id, request.plan);
  if (commit == nullptr) return;
  commit->start();
  std::erase_if(commits_, [](const auto& entry) { return entry.second.finished(); });
}

void ChangeDesk::on_abort(RequestId id) {
  const uint64_t transition = cluster_.view->transition_id();
  if (transition == 0) {
    return runtime_.env.answer(
        id, ErrorReply{ErrorReply::kError, "there is nothing to abort: no data is being moved"});
  }
  EpochChange change{.transition = transition, .abort = true};
  std::set<std::string> addresses;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    if (!cluster_.is_live({member.id()})) continue;
    if (!addresses.insert(cluster_.address_of({member.id()}).to_bytes()).second) {
      return runtime_.env.answer(
          id,
          ErrorReply{ErrorReply::kBusy, "it is not yet known which member runs at the address of " +
                                            member.name() + "; try again in some seconds"});
    }
  }
  if (CommitOperation* const commit = begin_commit(id, "")) {
    commit->start(std::move(change), "abort");
  }
}

void ChangeDesk::on_migration(RequestId id, const MigrationRequest& request) {
  const pb::TopologyParameters& parameters = cluster_.view->topology().body().parameters();
  MigrationSettings settings{parameters.migration_rate(), parameters.migration_paused()};
  if (request.rate) settings.rate = *request.rate;
  if (request.paused) settings.paused = *request.paused;
  if (CommitOperation* const commit = begin_commit(id, "")) {
    commit->start({.migration = settings}, settings.to_string());
  }
}

void ChangeDesk::on_autopilot(RequestId id, const AutopilotRequest& request) {
  EpochChange::Policy policy;
  if (request.out_after) policy.out_after_ms = request.out_after->count();
  if (request.hold) policy.hold_until_ms = request.hold->count();
  if (policy.hold_until_ms > 0) {
    if (!time_.is_sure()) {
      return runtime_.env.answer(
          id, ErrorReply{ErrorReply::kUnavailable,
                         "this daemon does not know the time at which the hold would end"});
    }
    *policy.hold_until_ms += *time_.cluster_ms();
  }
  if (CommitOperation* const commit = begin_commit(id, "")) {
    commit->start({.policy = policy}, "autopilot");
  }
}

void ChangeDesk::on_question(const pb::Envelope& message) {
  const pb::PlanQuestion& question = message.plan_question();
  if (!shelf_.loaded() || cluster_.named_in_topology({message.from()}) == nullptr) return;
  pb::Envelope answer;
  answer.mutable_plan_answer()->set_operation(question.operation());
  const pb::Plan* const plan = shelf_.find(question.plan());
  if (plan != nullptr) *answer.mutable_plan_answer()->mutable_plan() = *plan;
  runtime_.send(Address::from_bytes(message.sender()), Channel::kStream, answer);
}

void ChangeDesk::on_answer(const pb::Envelope& message) {
  const auto at = commits_.find(message.plan_answer().operation());
  if (at == commits_.end()) return;
  at->second.on_answer({message.from()}, message.plan_answer());
  settle(at);
}

void ChangeDesk::on_outcome(const ProposalOutcome& outcome) {
  const auto at = commits_.find(outcome.id);
  if (at == commits_.end()) return;
  at->second.on_outcome(outcome);
  if (outcome.kind == ProposalOutcome::Kind::kDecided) shelf_.remove(at->second.plan(), kTidy);
  settle(at);
}

void ChangeDesk::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (cookie == kLoad) return shelf_.on_loaded(result);
  const auto at = plans_.find(cookie);  // not found: a plan was removed; if that failed, it expires
  if (at == plans_.end()) return;
  at->second.on_stored(result.status);
  plans_.erase(at);
}

void ChangeDesk::on_deadline(uint64_t cookie) {
  if (const auto plan = plans_.find(cookie); plan != plans_.end()) {
    plan->second.on_deadline();
    plans_.erase(plan);
  }
  const auto at = commits_.find(cookie);
  if (at == commits_.end()) return;
  at->second.on_deadline();
  settle(at);
}

void ChangeDesk::settle(std::map<uint64_t, CommitOperation>::iterator at) {
  if (at->second.finished()) commits_.erase(at);
}

}  // namespace torc::node

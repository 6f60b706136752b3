#include "daemon/node/operators/change_desk.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>

#include "daemon/node/base/util/text.h"
#include "daemon/node/epochs/join_desk.h"
#include "daemon/node/operators/abort_report.h"
#include "daemon/node/operators/finalization.h"
#include "daemon/node/operators/plan_review.h"

namespace torc::node {

void ChangeDesk::start() {
  // Start at random, so that a reply to a request from before a restart matches no operation.
  last_operation_ = runtime_.env.random() >> 1;
  shelf_.start();
}

void ChangeDesk::fail(RequestId id, ErrorReply::Code code, std::string words) {
  runtime_.env.answer(id, ErrorReply{code, std::move(words)});
}

bool ChangeDesk::may_begin(RequestId id, size_t running) {
  if (shelf_.loaded() && running < kOperationsMax) return true;
  fail(id, ErrorReply::kUnavailable,
       shelf_.loaded() ? "too many changes are being planned or committed"
                       : "this daemon has just started; ask again");
  return false;
}

bool ChangeDesk::may_commit(RequestId id) {
  if (!may_begin(id, commits_.size() + proposed_.size())) return false;
  if (checking_ == 0 && proposed_.empty()) return true;
  fail(id, ErrorReply::kBusy, "another change is being agreed on");
  return false;
}

void ChangeDesk::on_plan(RequestId id, const PlanRequest& request) {
  if (may_begin(id, plans_.size())) plans_.start(plan(id, request.steps));
}

Task<> ChangeDesk::plan(RequestId id, ChangeSteps steps) {
  const Instant until = runtime_.now.at + kPlanTimeMax;
  const auto replies = co_await status_.ask_cluster(id);
  if (!replies) co_return;
  const auto made = review_plan(cluster_, time_, steps, *replies);
  if (!made) co_return runtime_.env.answer(id, ErrorReply(made.error()));
  std::string plan_id;
  if (made->objection.empty()) {
    const auto add = [&](Runtime::Stored then) {
      plan_id = shelf_.add(steps.to_message(), made->pin, std::move(then));
    };
    const auto stored = co_await answer_of<storage::StorageResult>(runtime_, add, until);
    if (!stored)
      co_return fail(id, ErrorReply::kTimeout, "the disk is slow, and the plan is not yet stored");
    if (const Status& status = stored->status; !status.ok())
      co_return fail(id, ErrorReply::kError, "the plan cannot be stored: " + status.message());
  }
  runtime_.env.answer(id, TextReply{plan_json(*made, plan_id)});
}

void ChangeDesk::on_commit(RequestId id, const CommitRequest& request) {
  if (may_commit(id)) commits_.start(commit(id, request.plan));
}

Task<> ChangeDesk::commit(RequestId id, std::string plan_id) {
  const auto found = co_await find_plan(plan_id);
  if (!found) co_return runtime_.env.answer(id, ErrorReply(found.error()));
  const EpochChange change{.steps = ChangeSteps::from_message(found->steps())};
  std::optional<StatusReplies> replies(std::in_place);
  if (change.steps.takes_members_out()) {  // clocks may have changed since the plan was made
    ++checking_;
    replies = co_await status_.ask_cluster(id);
    --checking_;
    if (!replies) co_return;
  }
  if (!cluster_.view->topology().body().transition().empty() && !may_interrupt(change))
    co_return fail(id, ErrorReply::kBusy, kBusyWords);
  std::string objection = liveness_objection(cluster_, change);
  if (objection.empty()) objection = clock_objection(cluster_, time_, change.steps, *replies);
  if (!objection.empty()) co_return fail(id, ErrorReply::kError, std::move(objection));
  propose({.change = change, .plan = found->pin()}, {id, change.steps.to_string(), plan_id});
}

Task<std::expected<pb::Plan, ErrorReply>> ChangeDesk::find_plan(std::string plan_id) {
  constexpr size_t kIdShown = 300;
  constexpr const char* kWhyGone =
      ": it has been committed, or was replaced by newer plans, or is older than a day";
  const std::string called = "plan '" + printable(plan_id, kIdShown) + "'";
  const auto error = [](std::string words, ErrorReply::Code code = ErrorReply::kError) {
    return std::unexpected(ErrorReply{code, std::move(words)});
  };
  const std::string name(maker_of(plan_id));
  if (name == cluster_.name_of(cluster_.self)) {
    if (const pb::Plan* const own = shelf_.find(plan_id)) co_return *own;
    co_return error("there is no " + called + kWhyGone);
  }
  const pb::TopologyMember* const member =
      name.empty() ? nullptr : cluster_.view->topology().find(name);
  if (member == nullptr)
    co_return error("there is no " + called + ": no member of the cluster has made it");

  const NodeId maker{member->id()};
  const uint64_t operation = ++last_operation_;
  const auto ask = [&](std::function<void(pb::PlanAnswer&)> then) {
    searches_[operation] = {maker, std::move(then)};
    pb::Envelope question;
    question.mutable_plan_question()->set_operation(operation);
    question.mutable_plan_question()->set_plan(plan_id);
    runtime_.send(cluster_.address_of(maker), Channel::kStream, question);
  };
  std::optional<pb::PlanAnswer> answer;
  for (const Instant until = runtime_.now.at + kSearchMax; !answer && runtime_.now.at < until;)
    answer = co_await answer_of<pb::PlanAnswer>(runtime_, ask, runtime_.now.at + kAskAgain);
  searches_.erase(operation);
  if (!answer) {
    co_return error(called + " is kept by " + cluster_.name_of(maker) +
                        ", which does not answer; make the plan again at a daemon that does",
                    ErrorReply::kUnavailable);
  }
  if (answer->has_plan()) co_return answer->plan();
  co_return error(cluster_.name_of(maker) + " has no " + called + kWhyGone);
}

void ChangeDesk::on_abort(RequestId id) {
  const uint64_t transition = cluster_.view->transition_id();
  if (transition == 0)
    return fail(id, ErrorReply::kError, "there is nothing to abort: no data is being moved");
  std::set<std::string> addresses;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    if (!cluster_.is_live({member.id()})) continue;
    if (!addresses.insert(cluster_.address_of({member.id()}).to_bytes()).second) {
      return fail(id, ErrorReply::kBusy,
                  "it is not yet known which member runs at the address of " + member.name() +
                      "; try again in some seconds");
    }
  }
  if (!may_commit(id)) return;
  propose({.change = {.transition = transition, .abort = true}}, {id, "abort", "", cluster_.view});
}

void ChangeDesk::on_migration(RequestId id, const MigrationRequest& request) {
  const pb::TopologyParameters& parameters = cluster_.view->topology().body().parameters();
  MigrationSettings settings{parameters.migration_rate(), parameters.migration_paused()};
  if (request.rate) settings.rate = *request.rate;
  if (request.paused) settings.paused = *request.paused;
  if (may_commit(id)) propose({.change = {.migration = settings}}, {id, settings.to_string()});
}

void ChangeDesk::on_autopilot(RequestId id, const AutopilotRequest& request) {
  EpochChange::Policy policy;
  if (request.out_after) policy.out_after_ms = request.out_after->count();
  if (request.hold) policy.hold_until_ms = request.hold->count();
  if (policy.hold_until_ms > 0) {
    if (!time_.is_sure()) {
      return fail(id, ErrorReply::kUnavailable,
                  "this daemon does not know the time at which the hold would end");
    }
    *policy.hold_until_ms += *time_.cluster_ms();
  }
  if (may_commit(id)) propose({.change = {.policy = policy}}, {id, "autopilot"});
}

void ChangeDesk::on_finalize(RequestId id) {
  const Proposed proposed{id, "finalize"};
  if (cluster_.view->version() == runtime_.config.newest_version)
    return runtime_.env.answer(id, TextReply{decided_json(proposed, cluster_.view->epoch())});
  // The marks cannot be taken back, so none is made for a proposal that cannot be.
  if (!membership::may_vote(*cluster_.named_in_topology(cluster_.self)))
    return fail(id, ErrorReply::kUnavailable, "this daemon has no vote; ask another member");
  if (cluster_.is_forked) return fail(id, ErrorReply::kError, kForkedWords);
  if (may_commit(id)) commits_.start(finalize(proposed));
}

Task<> ChangeDesk::finalize(Proposed proposed) {
  ++checking_;
  const auto change = co_await mark_all_stores(runtime_, cluster_, status_, proposed.client);
  --checking_;
  if (change) propose({.change = *change}, std::move(proposed));
}

void ChangeDesk::propose(Proposal proposal, Proposed proposed) {
  proposal.id = ++last_operation_;
  proposed_.emplace(proposal.id, std::move(proposed));
  propose_(std::move(proposal));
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
  pb::PlanAnswer answer = message.plan_answer();
  const auto at = searches_.find(answer.operation());
  if (at != searches_.end() && at->second.maker.value == message.from())
    searches_.extract(at).mapped().then(answer);
}

void ChangeDesk::on_outcome(const ProposalOutcome& outcome) {
  using enum ProposalOutcome::Kind;
  const auto proposed = proposed_.extract(outcome.id);
  if (proposed.empty()) return;
  const RequestId id = proposed.mapped().client;
  const std::string& words = outcome.words;
  switch (outcome.kind) {
    case kDecided:
      runtime_.env.answer(id, TextReply{decided_json(proposed.mapped(), outcome.epoch)});
      return shelf_.remove(proposed.mapped().plan);
    case kPlanChanged:
      return fail(id, ErrorReply::kPlanChanged, "plan changed: " + words);
    case kRefused:
      return fail(id, words == kBusyWords ? ErrorReply::kBusy : ErrorReply::kError, words);
    case kNotHere:
    case kNoMajority:
      return fail(id, ErrorReply::kUnavailable, words);
    case kUnknown:
      return fail(id, ErrorReply::kTimeout, "outcome unknown: " + words);
  }
}

std::string ChangeDesk::decided_json(const Proposed& proposed, uint64_t epoch) const {
  using Json = nlohmann::ordered_json;
  const auto or_null = [](const std::string& text) { return text.empty() ? Json() : Json(text); };
  Json json = {{"plan", or_null(proposed.plan)},
               {"change", proposed.words},
               {"epoch", epoch},
               {"partitions_moving", cluster_.view->unsettled_count()}};
  if (proposed.aborted) {
    const AbortReport report = report_abort(*proposed.aborted, *cluster_.view,
                                            [this](NodeId id) { return cluster_.is_live(id); });
    json["partitions_moved"] = report.moved;
    json["has_majority"] = report.has_majority;
    json["back"] = or_null(report.next);
  }
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace torc::node

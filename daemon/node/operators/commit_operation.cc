#include "daemon/node/operators/commit_operation.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "daemon/node/base/text.h"
#include "daemon/node/operators/abort_report.h"
#include "daemon/node/operators/plan_operation.h"

namespace torc::node {
namespace {

constexpr size_t kIdShown = 300;
constexpr std::string_view kWhyGone =
    "it has been committed, or was replaced by newer plans, or is older than a day";

std::string plan_called(const std::string& plan_id) {
  return "plan '" + printable(plan_id, kIdShown) + "'";
}

}  // namespace

void CommitOperation::start() {
  const std::string maker(maker_of(plan_id_));
  if (maker == cluster_.name_of(cluster_.self)) {
    const pb::Plan* const plan = shelf_.find(plan_id_);
    if (plan != nullptr) return check(*plan);
    return fail(ErrorReply::kError,
                "there is no " + plan_called(plan_id_) + ": " + std::string(kWhyGone));
  }
  const pb::TopologyMember* const member =
      maker.empty() ? nullptr : cluster_.view->topology().find(maker);
  if (member == nullptr) {
    return fail(ErrorReply::kError,
                "there is no " + plan_called(plan_id_) + ": no member of the cluster has made it");
  }
  maker_ = NodeId{member->id()};
  search_until_ = runtime_.now.at + kSearchMax;
  ask();
}

void CommitOperation::start(EpochChange change, std::string words) {
  change_ = std::move(words);
  if (change.abort) aborted_ = cluster_.view;
  state_ = State::kProposing;
  propose_({.id = id_, .change = std::move(change)});
}

void CommitOperation::ask() {
  pb::Envelope question;
  question.mutable_plan_question()->set_operation(id_);
  question.mutable_plan_question()->set_plan(plan_id_);
  runtime_.send(cluster_.address_of(maker_), Channel::kStream, question);
  timer_ = runtime_.deadlines.set(runtime_.now.at + kAskAgain, owner_, id_);
}

void CommitOperation::on_answer(NodeId from, const pb::PlanAnswer& answer) {
  if (state_ != State::kSearching || from != maker_) return;
  runtime_.deadlines.cancel(std::exchange(timer_, 0));
  if (answer.has_plan()) return check(answer.plan());
  fail(ErrorReply::kError, cluster_.name_of(maker_) + " has no " + plan_called(plan_id_) + ": " +
                               std::string(kWhyGone));
}

void CommitOperation::on_deadline() {
  timer_ = 0;
  if (state_ == State::kChecking) return propose();
  if (state_ != State::kSearching) return;
  if (runtime_.now.at < search_until_) return ask();
  fail(ErrorReply::kUnavailable,
       plan_called(plan_id_) + " is kept by " + cluster_.name_of(maker_) +
           ", which does not answer; make the plan again at a daemon that does");
}

void CommitOperation::check(const pb::Plan& plan) {
  plan_ = plan;
  if (!ChangeSteps::from_message(plan.steps()).takes_members_out()) return propose();
  state_ = State::kChecking;
  // It goes on by its timer, so that the owner sees it end.
  const bool is_asked =
      status_.ask_cluster(client_, [this](const StatusOperation::Replies& replies) {
        replies_ = replies;
        timer_ = runtime_.deadlines.set(runtime_.now.at, owner_, id_);
      });
  if (!is_asked) state_ = State::kFinished;  // the client has its answer
}

void CommitOperation::propose() {
  EpochChange change;
  change.steps = ChangeSteps::from_message(plan_.steps());
  change_ = change.steps.to_string();
  const membership::Topology& topology = cluster_.view->topology();
  if (!topology.body().transition().empty() && !may_interrupt(change)) {
    return fail(ErrorReply::kBusy, kBusyWords);
  }
  std::string objection = liveness_objection(cluster_, change);
  if (objection.empty()) objection = clock_objection(cluster_, time_, change.steps, replies_);
  if (!objection.empty()) return fail(ErrorReply::kError, std::move(objection));
  state_ = State::kProposing;
  propose_({.id = id_, .change = std::move(change), .plan = plan_.pin()});
}

void CommitOperation::on_outcome(const ProposalOutcome& outcome) {
  if (state_ != State::kProposing) return;
  switch (outcome.kind) {
    case ProposalOutcome::Kind::kDecided: {
      nlohmann::ordered_json json = {
          {"plan", plan_id_.empty() ? nlohmann::ordered_json() : nlohmann::ordered_json(plan_id_)},
          {"change", change_},
          {"epoch", outcome.epoch},
          {"partitions_moving", cluster_.view->unsettled_count()}};
      if (aborted_) {
        const AbortReport report = report_abort(*aborted_, *cluster_.view,
                                                [this](NodeId id) { return cluster_.is_live(id); });
        json["partitions_moved"] = report.moved;
        json["has_majority"] = report.has_majority;
        json["back"] =
            report.next.empty() ? nlohmann::ordered_json() : nlohmann::ordered_json(report.next);
      }
      return answer(
          TextReply{json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace)});
    }
    case ProposalOutcome::Kind::kPlanChanged:
      return fail(ErrorReply::kPlanChanged, "plan changed: " + outcome.words);
    case ProposalOutcome::Kind::kRefused:
      return fail(outcome.words == kBusyWords ? ErrorReply::kBusy : ErrorReply::kError,
                  outcome.words);
    case ProposalOutcome::Kind::kNotHere:
    case ProposalOutcome::Kind::kNoMajority:
      return fail(ErrorReply::kUnavailable, outcome.words);
    case ProposalOutcome::Kind::kUnknown:
      return fail(ErrorReply::kTimeout, "outcome unknown: " + outcome.words);
  }
}

void CommitOperation::answer(Reply reply) {
  state_ = State::kFinished;
  runtime_.env.answer(client_, std::move(reply));
}

void CommitOperation::fail(ErrorReply::Code code, std::string words) {
  answer(ErrorReply{code, std::move(words)});
}

}  // namespace torc::node

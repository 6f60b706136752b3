#include "daemon/node/coordinator/context.h"

#include <utility>

#include "daemon/node/coordinator/request_rules.h"

namespace torc::node {
namespace {

// The command keeps its key, for the release.
ReturnedReply returned(Command& command) {
  std::string key = command.key();
  return std::visit(
      [&]<typename Kind>(Kind& asked) {
        ReturnedReply reply;
        if constexpr (std::is_constructible_v<Request, Kind>) {
          reply.request = std::make_shared<Request>(std::move(asked));
          asked = {};
          asked.key = std::move(key);
        }
        return reply;
      },
      command.request);
}

}  // namespace

void CoordinatorContext::pass_on(Command& command, Outcome&& outcome) {
  if (outcome.way == Outcome::Way::kNeedsBallot && command.as<AskRequest>() == nullptr) {
    command.pipeline = command.place = 0;
    return need_ballot.push_back(std::move(command));
  }
  // The key is still needed for the release.
  if (outcome.way == Outcome::Way::kNeedsKeys) return need_keys.push_back(command);
  // Before it went on with a ballot, an owner may have logged it.
  if (const auto* const causal = command.as<CausalPutRequest>();
      causal != nullptr && !causal->sent.empty() && outcome.error() != nullptr &&
      outcome.error()->code == ErrorReply::kUnavailable) {
    outcome.reply =
        ErrorReply{ErrorReply::kTimeout, "outcome unknown: it needs a majority, and has none"};
  }
  if (command.requester != nullptr)
    return finished.push_back({command.requester, command.place, std::move(outcome)});
  if (outcome.way == Outcome::Way::kReturned) return runtime.reply(command.id, returned(command));
  if (command.as<HealRequest>() != nullptr)
    return runtime.reply(command.id, *std::move(outcome.reply));
  const bool is_strict =
      outcome.error() != nullptr && exceeds_majority(command.level(), *cluster.view);
  runtime.answer(command.id, *std::move(outcome.reply), command.deadline, is_strict);
}

void CoordinatorContext::run_aside(Command&& command) {
  command.id = runtime.inner.expect([](Reply&) {});
  begun.push_back(std::move(command));
}

void CoordinatorContext::tell(std::string_view key, const RequestHead& head) {
  Round round(runtime, cluster, links, redialer);
  round.address(cluster.view->partition_of(key), Rule::kJointWrites);
  for_each_of(round.reachable(),
              [&](uint32_t owner) { links.send(round.link(owner), round.epoch(), head, key); });
}

}  // namespace torc::node

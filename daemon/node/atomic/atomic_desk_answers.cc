// How an AtomicDesk answers its commands.
#include <algorithm>
#include <memory>
#include <utility>

#include "daemon/node/atomic/atomic_desk.h"

namespace torc::node {
namespace {

// Commands whose deadlines are so close wait for their level together.
constexpr Duration kDeadlinesApart = std::chrono::milliseconds(500);

}  // namespace

Reply AtomicDesk::reply_of(const Command& command, int64_t now_ms, size_t record_bytes,
                           pb::AtomicOutcome& outcome) const {
  switch (command.as) {
    case AtomicTurn::As::kAtomic:
      return AtomicReply{std::move(outcome), now_ms, record_bytes};
    case AtomicTurn::As::kHeal:
      return IntegerReply{1};
    case AtomicTurn::As::kGet: {
      pb::StepOutcome& step = *outcome.mutable_steps(0);
      GetReply reply;
      reply.found = step.existed();
      reply.is_atomic = reply.is_of_leader = true;
      reply.record = std::move(*step.mutable_value());
      reply.expires_at_ms = step.expires_at_ms();
      reply.now_ms = now_ms;
      reply.version = {outcome.hlc(), NodeId{outcome.node()}};
      if (!reply.version) reply.read_at = context_.clock();
      return reply;
    }
    default:
      // Only a change of the expiry can be left undone: the value has ended since it was read.
      if (!outcome.steps(0).is_done() && !outcome.steps(0).existed()) return GetReply{};
      return PutReply{.existed = outcome.steps(0).existed(), .is_of_leader = true};
  }
}

void AtomicDesk::answer_done(const Queue& queue, Command& command, Reply reply,
                             std::vector<Decided>& decided) {
  const auto* const atomic = std::get_if<AtomicReply>(&reply);
  const bool is_refused = atomic != nullptr && atomic->outcome.refused_bytes() > 0;
  if (is_refused || !LevelOperation::is_needed(*context_.view, queue.key, command.level))
    return answer(command, std::move(reply));
  release(command);
  auto group = std::ranges::find_if(decided, [&](const Decided& other) {
    return other.level.kind == command.level.kind && other.level.count == command.level.count &&
           other.deadline <= command.deadline &&
           command.deadline < other.deadline + kDeadlinesApart;
  });
  if (group == decided.end()) group = decided.insert(group, {command.level, command.deadline});
  group->bytes += sizeof(reply) + (atomic != nullptr ? atomic->outcome.ByteSizeLong() : 0);
  group->answers.emplace_back(command.request, std::move(reply));
}

void AtomicDesk::await_level(const Queue& queue, Decided decided) {
  const size_t bytes = queue.key.size() + decided.bytes;
  coordinator_.run(
      [&](OperationServices& services) {
        return std::make_unique<LevelOperation>(services, queue.key, std::move(decided));
      },
      bytes);
}

void AtomicDesk::release(Command& command) {
  command.is_answered = true;
  held_.remove(command.held_bytes);
  --running_;
}

void AtomicDesk::answer(Command& command, Reply reply) {
  release(command);
  const bool is_repair =
      command.as == AtomicTurn::As::kHandoff || command.as == AtomicTurn::As::kHeal;
  if (is_repair) return coordinator_.add_healed(command.request, std::move(reply));
  auto* const error = std::get_if<ErrorReply>(&reply);
  // Both tell a client that nothing was written.
  if (error != nullptr && command.may_be_done &&
      (error->code == ErrorReply::kUnavailable || error->code == ErrorReply::kWrongType)) {
    const bool has_raced = error->code == ErrorReply::kWrongType;
    const std::string race = has_raced ? "the write met an atomic command on its key, and " : "";
    *error = {ErrorReply::kTimeout, "outcome unknown: " + race + error->message};
  }
  context_.answer(command.request, std::move(reply), command.deadline);
}

void AtomicDesk::answer_all(std::vector<Command>& commands, ErrorReply::Code code,
                            const std::string& why) {
  for (Command& command : commands) {
    if (!command.is_answered) answer(command, ErrorReply{code, why});
  }
}

}  // namespace torc::node

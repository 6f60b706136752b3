#include "daemon/node/coordinator/run.h"

#include <utility>

#include "daemon/node/coordinator/causal_context.h"
#include "daemon/node/coordinator/draft.h"

namespace torc::node {

Run run_commands(std::string_view key, std::span<const Command> commands, const Copy& base,
                 const RunFacts& facts) {
  Run run;
  Draft draft(key, base, facts, run);
  run.outcomes.reserve(commands.size());
  for (const Command& command : commands) {
    if (run.need != Run::Need::kNothing) return run;
    if (facts.may_stop_early && draft.has_done_enough()) break;
    const bool is_stopped = !run.outcomes.empty() && run.outcomes.back().is_obstructed() &&
                            command.follows(commands[run.outcomes.size() - 1]);
    run.outcomes.push_back(is_stopped ? Outcome{.way = Outcome::Way::kReturned}
                                      : draft.run(command));
  }
  run.record = draft.finish();
  run.needs_checkpoint = !run.record.empty() && draft.needs_checkpoint();
  // Only now, so that all commands have named the pages that they lack.
  if (facts.pages != nullptr && facts.pages->lacks() && run.need == Run::Need::kNothing)
    run.need = Run::Need::kPages;
  return run;
}

Outcome read_outcome(const Command& command, Copy&& base, const RunFacts& facts) {
  const GetRequest& request = *command.as<GetRequest>();
  const storage::RecordView record = base.view();
  const bool is_found = record.is_live(facts.past_ms);
  const bool is_causal = record.has_siblings();
  Outcome outcome;
  if (is_found && !takes(request.wanted, is_causal)) {
    outcome = wrong_type(is_causal);
  } else if (is_found && request.bytes_max != 0 && base.bytes > request.bytes_max) {
    outcome.reply = LargeReply{base.bytes};
  } else if (request.wanted == ValueKind::kCausal) {
    outcome.reply = causal_reply(request.key, record, facts.past_ms);
  }
  if (outcome.reply) return outcome;
  auto& reply = std::get<GetReply>(outcome.reply.emplace());
  reply.found = is_found;
  reply.value_offset = is_found ? base.record.size() - record.value.size() : 0;
  reply.expires_at_ms = static_cast<int64_t>(is_causal ? record.expires_at() : record.expiry_ms);
  reply.now_ms = static_cast<int64_t>(facts.begin_ms.value_or(0));
  reply.version = record.version;
  reply.type = is_causal ? ValueType::kCausal : record.type;
  reply.changed = KeyLog::of(record).changed;
  reply.read_at = facts.clock;
  reply.flush = facts.flush;
  reply.record = std::move(base.record);
  return outcome;
}

}  // namespace torc::node

// The commands on strings.
#include <string>

#include "daemon/node/values/simple_steps.h"
#include "daemon/node/values/step_options.h"
#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/helpers.h"

namespace torc::node::commands {
namespace {

constexpr ValueType kString = ValueType::kString;

pb::StepOutcome run_parsed(Call& call, const ParsedStep& step) {
  if (!step) call.fail(step.error());
  if (step && step->wants_value()) call.reveal();
  if (call.failed()) return {};
  pb::StepOutcome outcome = run_simple_step(*step, call.key(1), call.keyspace);
  call.fail(outcome.error());
  const size_t bytes = range_end(*step) + step->value().size() + outcome.value().size();
  if (!call.failed()) call.keyspace.work += bytes / kBytesPerWork;
  return outcome;
}

ParsedStep with_value(ParsedStep step, std::string_view value) {
  if (step) step->set_value(value.data(), value.size());
  return step;
}

void answer_former(Call& call, const pb::StepOutcome& outcome) {
  outcome.existed() ? call.reply.bulk(outcome.value()) : call.reply.null();
}

}  // namespace

void get(Call& call) {
  call.exists(1) ? call.show(call.value(1, kString)) : call.reply.null();
}

void mget(Call& call) {
  call.reply.array(call.size() - 1);
  for (size_t i = 1; i < call.size(); ++i) {
    const AtomicState& state = call.key(i).state;
    state.value&& state.type == kString ? call.show(*state.value) : call.reply.null();
  }
}

void strlen(Call& call) {
  call.show_count(call.value(1, kString).size());
}

void getrange(Call& call) {
  const int64_t first = call.integer(2);
  const int64_t last = call.integer(3);
  const std::string_view value = call.value(1, kString);
  const Range range = byte_range_of(first, last, value.size());
  call.show(value.substr(range.begin, range.size()));
}

void set(Call& call) {
  const ParsedStep step = with_value(parse_set(call.arguments), call[2]);
  const pb::StepOutcome outcome = run_parsed(call, step);
  if (step && step->wants_value()) return answer_former(call, outcome);
  outcome.is_done() ? call.reply.simple("OK") : call.reply.null();
}

void setex(Call& call) {
  run_parsed(call, with_value(parse_setex(call.arguments), call[3]));
  call.reply.simple("OK");
}

void mset(Call& call) {
  if (call.size() % 2 == 0) return call.fail_arity();
  const bool only_new = call.is(0, "MSETNX");
  for (size_t i = 1; i < call.size(); i += 2) {
    if (only_new && call.exists(i)) return call.reply.integer(0);
    if (call.key(i).state.type == ValueType::kCausal) call.fail(kCausalKey);
    if (call[i + 1].size() > kValueBytesMax) call.fail("TOOBIG a value has at most 16 MiB");
  }
  for (size_t i = 1; i < call.size(); i += 2) call.put(i, {.value = std::string(call[i + 1])});
  only_new ? call.reply.integer(1) : call.reply.simple("OK");
}

void change_if(Call& call) {
  call.reply.integer(run_parsed(call, parse_plain_step(call.arguments)).is_done() ? 1 : 0);
}

void exchange(Call& call) {
  answer_former(call, run_parsed(call, parse_plain_step(call.arguments)));
}

void getex(Call& call) {
  if (call.size() > 2) return answer_former(call, run_parsed(call, parse_getex(call.arguments)));
  call.reveal();
  get(call);
}

void expire(Call& call) {
  call.reply.integer(run_parsed(call, parse_expire(call.arguments)).is_done() ? 1 : 0);
}

void add(Call& call) {
  call.reveal();
  call.reply.integer(run_parsed(call, parse_add(call.arguments)).number());
}

void incrbyfloat(Call& call) {
  call.reveal();
  call.reply.bulk(run_parsed(call, parse_plain_step(call.arguments)).value());
}

void append(Call& call) {
  call.reply.integer(run_parsed(call, parse_plain_step(call.arguments)).number());
}

void setrange(Call& call) {
  call.reply.integer(
      run_parsed(call, with_value(parse_setrange(call.arguments), call[3])).number());
}

}  // namespace torc::node::commands

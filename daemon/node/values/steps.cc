#include "daemon/node/values/steps.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "daemon/node/values/command_table.h"
#include "daemon/node/values/lua/script.h"
#include "daemon/node/values/script_record.h"
#include "daemon/node/values/simple_steps.h"
#include "storage/tree/ordered_map.h"

namespace torc::node {
namespace {

pb::AtomicOutcome all_refused(const pb::AtomicCommand& command, const char* error) {
  pb::AtomicOutcome outcome;
  for (int i = 0; i < command.steps_size(); ++i) outcome.add_steps()->set_error(error);
  return outcome;
}

bool has_reply(const pb::AtomicStep& step) {
  return step.kind() == pb::AtomicStep::CALL || step.kind() == pb::AtomicStep::SCRIPT;
}

pb::StepOutcome run_call_step(const pb::AtomicStep& step, Keyspace& keyspace) {
  const UnpackedWords words(step.value());
  const Arguments arguments = words.arguments();
  const ValueCommand* const command =
      arguments.size() > 0 ? find_value_command(arguments[0]) : nullptr;
  pb::StepOutcome outcome;
  if (command == nullptr || !command->takes(arguments.size())) {
    outcome.set_error("ERR unknown command");
    return outcome;
  }
  Caller caller = Caller::of(step);
  std::string error = run_call(*command, arguments, caller, keyspace, *outcome.mutable_value());
  outcome.set_error(std::move(error));
  return outcome;
}

pb::StepOutcome run_step(const pb::AtomicStep& step, Keyspace& keyspace) {
  if (step.kind() == pb::AtomicStep::CALL) return run_call_step(step, keyspace);
  if (step.kind() == pb::AtomicStep::SCRIPT) return run_script(step, keyspace);
  Key unknown;
  Key* const found = keyspace.find(step.key());
  Key& key = found != nullptr ? *found : unknown;
  return step.kind() == pb::AtomicStep::KEEP_SCRIPT ? keep_script(step, key)
                                                    : run_simple_step(step, key, keyspace);
}

// What the simple steps on one key can return at most, if that is above their limit; else 0.
size_t refused_bytes(const pb::AtomicCommand& command, const AtomicState& state) {
  size_t value = state.value ? state.value->size() : 0;
  size_t bytes = 0;
  for (const pb::AtomicStep& step : command.steps()) {
    if (returns_value(step)) bytes += value;
    const bool appends = step.kind() == pb::AtomicStep::APPEND;
    value = appends ? value + step.value().size() : std::max(value, step.value().size());
    if (range_end(step) <= kValueBytesMax) value = std::max(value, range_end(step));
  }
  return bytes > command.returned_bytes_max() ? bytes : 0;
}

// What a blocked command could take from a key that was written.
uint64_t take_supply(Key& key) {
  const auto& [value, expires_at_ms, type] = key.state;
  if (type == ValueType::kStream) return std::exchange(key.new_entries, 0);
  if (type != ValueType::kList && type != ValueType::kSortedSet) return 0;
  if (!storage::is_root(*value)) return storage::count_elements(*value);
  return storage::tree::OrderedMap(key.name, *value, nullptr).size() /
         (type == ValueType::kSortedSet ? 2 : 1);
}

}  // namespace

bool only_reads(const pb::AtomicCommand& command) {
  return !command.steps().empty() &&
         std::ranges::all_of(command.steps(), [](const pb::AtomicStep& step) {
           return step.kind() == pb::AtomicStep::GET || step.is_read_only();
         });
}

bool returns_value(const pb::AtomicStep& step) {
  return step.wants_value() || (step.kind() == pb::AtomicStep::GET && !step.omits_value());
}

bool takes_long(const pb::AtomicCommand& command, size_t value_bytes) {
  for (const pb::AtomicStep& step : command.steps()) {
    // A collection that is set may become a tree.
    constexpr size_t kQuickFlatBytesMax = 32 << 10;
    if (step.type() != 0 && step.value().size() > kQuickFlatBytesMax) return true;
    value_bytes += step.value().size() + kWorkPerScriptByte * step.script().size();
  }
  return value_bytes > kQuickWorkMax && std::ranges::any_of(command.steps(), has_reply);
}

bool has_script(const pb::AtomicCommand& command) {
  return std::ranges::count(command.steps(), pb::AtomicStep::SCRIPT, &pb::AtomicStep::kind) > 0;
}

pb::AtomicOutcome apply(const pb::AtomicCommand& command, Keyspace& keyspace) {
  // Where the size of the outcome cannot be told before, the steps are undone if it is too large.
  pb::AtomicOutcome outcome;
  const size_t bytes_max = keyspace.returned_bytes_max = command.returned_bytes_max();
  const bool is_simple =
      keyspace.keys.size() == 1 && std::ranges::none_of(command.steps(), has_reply);
  std::vector<Key> before;
  if (is_simple && bytes_max != 0) {
    outcome.set_refused_bytes(refused_bytes(command, keyspace.keys.front().state));
    if (outcome.refused_bytes() > 0) return outcome;
  } else if (!is_simple && (bytes_max != 0 || command.steps_size() > 1)) {
    before.assign(keyspace.keys.begin(), keyspace.keys.end());
  }
  for (const pb::AtomicStep& step : command.steps()) {
    if (keyspace.work > kAllWorkMax) {
      std::ranges::move(before, keyspace.keys.begin());
      return all_refused(command, kTooMuchWork);
    }
    const size_t published = keyspace.publications.size();
    const pb::StepOutcome& done = *outcome.add_steps() = run_step(step, keyspace);
    keyspace.is_cut_short |= keyspace.is_hurried && keyspace.work > kQuickWorkMax &&
                             outcome.steps_size() < command.steps_size() && !before.empty();
    if (keyspace.is_cut_short) {
      std::ranges::move(before, keyspace.keys.begin());
      return {};
    }
    keyspace.room -= std::min(keyspace.room, done.value().size());
    if (step.publishes() && keyspace.publications.size() > published)
      keyspace.publications.back().set_step(outcome.steps_size() - 1);
  }
  if (const size_t bytes = keyspace.answer_bytes() + keyspace.withheld_bytes;
      !is_simple && bytes_max != 0 && bytes > bytes_max) {
    std::ranges::move(before, keyspace.keys.begin());
    outcome.Clear();
    // With a margin, or a collection that keeps growing would never fit.
    outcome.set_refused_bytes(keyspace.is_listing ? bytes + bytes / 8 : bytes);
    return outcome;
  }
  for (pb::Publication& publication : keyspace.publications)
    *outcome.add_publications() = std::move(publication);
  for (Key& key : keyspace.keys) {
    const uint64_t elements = key.is_written && key.state.value ? take_supply(key) : 0;
    if (elements == 0) continue;
    pb::Supply& supply = *outcome.add_supplies();
    supply.set_key(std::string(key.name));
    supply.set_elements(elements);
  }
  if (!keyspace.retry_words.empty()) outcome.set_retry_words(std::move(keyspace.retry_words));
  return outcome;
}

pb::AtomicOutcome apply(const pb::AtomicCommand& command, AtomicState& state, uint64_t now_ms,
                        uint64_t margin_ms) {
  Key key{.state = std::move(state)};
  Keyspace keyspace{.keys = {&key, 1}, .now_ms = now_ms, .margin_ms = margin_ms};
  pb::AtomicOutcome outcome = apply(command, keyspace);
  state = std::move(key.state);
  return outcome;
}

}  // namespace torc::node

#include "daemon/node/values/steps.h"

#include <algorithm>
#include <cassert>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/aborts.h"
#include "daemon/node/values/command_table.h"
#include "daemon/node/values/expiry.h"
#include "daemon/node/values/library_record.h"
#include "daemon/node/values/lua/script.h"
#include "daemon/node/values/questions.h"
#include "daemon/node/values/script_record.h"
#include "daemon/node/values/script_steps.h"
#include "storage/tree/ordered_map.h"
#include "storage/types/field_lifetimes.h"
#include "storage/types/tree_layout.h"

namespace torc::node {
namespace {

// That a transaction may do beside kAllWorkMax: as much as a command on a flat collection can take.
constexpr uint64_t kWorkPerStep = 10'000;

pb::StepListOutcome all_aborted(const pb::StepList& command, const std::string& error) {
  pb::StepListOutcome outcome;
  for (int i = 0; i < command.steps_size(); ++i) {
    pb::StepOutcome& step = *outcome.add_steps();
    step.set_error(error);
    step.set_aborts(true);
  }
  return outcome;
}

bool runs_commands(const pb::Step& step) {
  return step.kind() == pb::Step::CALL || step.kind() == pb::Step::SCRIPT;
}

pb::StepOutcome run_call_step(const pb::Step& step, Keyspace& keyspace) {
  const UnpackedWords words(step.value());
  const Arguments arguments = words.arguments();
  const ValueCommand* command = arguments.size() > 0 ? find_value_command(arguments[0]) : nullptr;
  if (command == nullptr && arguments.size() > 0) command = find_question(arguments[0]);
  pb::StepOutcome outcome;
  if (command == nullptr || !command->takes(arguments.size())) {
    outcome.set_error("ERR unknown command");
    return outcome;
  }
  Caller caller = Caller::of(step);
  std::string error = run_call(*command, arguments, caller, keyspace, *outcome.mutable_value());
  // A run that lacks pages is void anyway. If it goes on, it names more of them.
  outcome.set_aborts(!error.empty() && !keyspace.lacks_pages && aborts(error));
  outcome.set_error(std::move(error));
  return outcome;
}

pb::StepOutcome restore(const pb::Step& step, Key& key, Keyspace& keyspace) {
  pb::StepOutcome outcome;
  if (key.state.type == ValueType::kCausal) {
    outcome.set_error(kOverwritesCausalKey);
    outcome.set_aborts(true);
    return outcome;
  }
  if (!keyspace.disk.lets_add(storage::database_of(key.name))) {
    outcome.set_error(kNoRoomOnDisks);
    outcome.set_aborts(true);
    return outcome;
  }
  const auto type = static_cast<ValueType>(step.type());
  std::optional<std::string> root;
  if (storage::carries_lifetimes(type, step.value())) {
    keyspace.has_read_time = true;
    root = storage::root_with_lifetimes(step.value(), keyspace.now_ms, keyspace.limits);
    if (!root) {
      key.state = {};
      key.is_written = true;
      return outcome;
    }
  } else if (!storage::tree::stays_flat(type, step.value(), keyspace.limits)) {
    root = storage::tree::root_of(type, step.value(), keyspace.limits);
  }
  const bool was_there = key.state.value.has_value();
  key.state.value = std::move(root).value_or(step.value());
  key.state.layers = nullptr;
  key.state.type = type;
  Expiry expiry;
  if (step.has_expires_at_ms()) expiry.at_ms = step.expires_at_ms();
  set_expiry(key, expiry, keyspace);
  if (key.state.value) keyspace.notified.add(key.name, "new");
  if (key.state.value || was_there)
    keyspace.notified.add(key.name, key.state.value ? "restore" : "del");
  return outcome;
}

pb::StepOutcome run_step(const pb::Step& step, Keyspace& keyspace) {
  keyspace.disk.has_removed = false;
  if (step.kind() == pb::Step::CALL) return run_call_step(step, keyspace);
  if (step.key().empty() && step.kind() == pb::Step::SCRIPT) return run_script(step, keyspace);
  Key* const key = keyspace.find(step.key());
  assert(key != nullptr);
  if (step.kind() == pb::Step::SCRIPT) return run_function_in(step, *key, keyspace);
  if (step.kind() == pb::Step::SCRIPT_REQUEST) return run_script_request(step, *key, keyspace);
  if (step.kind() == pb::Step::CHANGE_LIBRARIES) return change_libraries(step.value(), *key);
  return step.kind() == pb::Step::RESTORE ? restore(step, *key, keyspace) : keep_script(step, *key);
}

void list_if_used(Key& key, pb::StepListOutcome& outcome) {
  if (!key.is_read && !key.is_written) return;
  pb::UsedKey& used = *outcome.add_used_keys();
  used.set_key(std::string(key.name));
  used.set_is_read(std::exchange(key.is_read, false));
  used.set_is_tracked(std::exchange(key.is_tracked, false));
  used.set_is_written(key.is_written);
  used.set_stamp(key.stamp);
  if (const KeyState& state = key.state; state.value)
    used.set_expires_at_ms(storage::first_expiry(state.expires_at_ms, state.type, *state.value));
}

void merge_layers(KeyState& state, Keyspace& keyspace) {
  if (state.layers == nullptr) return;
  state.value =
      storage::tree::OrderedMap({}, *state.value, nullptr, std::move(state.layers)).changed_root();
  keyspace.work += state.value->size() / kBytesPerWork;
}

// What a blocked command could take from a key that was written.
uint64_t take_supply(Key& key) {
  const std::optional<std::string>& value = key.state.value;
  const ValueType type = key.state.type;
  if (type == ValueType::kStream) return std::exchange(key.new_entries, 0);
  if (type != ValueType::kList && type != ValueType::kSortedSet) return 0;
  if (!storage::is_root(*value)) return storage::count_elements(*value);
  return storage::tree::OrderedMap(key.name, *value, nullptr).size() /
         (type == ValueType::kSortedSet ? 2 : 1);
}

}  // namespace

void add_call(pb::StepList& command, std::initializer_list<std::string_view> words) {
  const ValueCommand* const row = find_value_command(*words.begin());
  assert(row != nullptr);
  CollectionWriter packed;
  packed.add(words);
  pb::Step& step = *command.add_steps();
  step.set_value(packed.take());
  step.set_is_read_only(!row->writes());
}

bool only_reads(const pb::StepList& command) {
  return !command.steps().empty() && std::ranges::all_of(command.steps(), &pb::Step::is_read_only);
}

bool takes_long(const pb::StepList& command, size_t value_bytes) {
  for (const pb::Step& step : command.steps()) {
    // A collection that is restored may become a tree.
    constexpr size_t kQuickFlatBytesMax = 32 << 10;
    if (step.kind() == pb::Step::RESTORE && step.value().size() > kQuickFlatBytesMax) return true;
    value_bytes += step.value().size() + kWorkPerScriptByte * step.script().size();
  }
  return value_bytes > kQuickWorkMax && std::ranges::any_of(command.steps(), runs_commands);
}

bool has_script(const pb::StepList& command) {
  return std::ranges::count(command.steps(), pb::Step::SCRIPT, &pb::Step::kind) > 0;
}

pb::StepListOutcome apply(const pb::StepList& command, Keyspace& keyspace) {
  pb::StepListOutcome outcome;
  const size_t bytes_max = keyspace.returned_bytes_max = command.returned_bytes_max();
  keyspace.lists_used_keys = command.lists_used_keys();
  for (Key& key : keyspace.notified.classes != 0 ? keyspace.keys : std::span<Key>())
    key.was_there = key.state.value.has_value();
  // The steps are undone if one aborts, their outcome is too large, or they take too long.
  std::vector<Key> before;
  if (bytes_max != 0 || command.steps_size() > 1 || has_script(command))
    before.assign(keyspace.keys.begin(), keyspace.keys.end());
  const auto undo = [&] {
    std::ranges::move(before, keyspace.keys.begin());
    keyspace.notified.events.clear();
  };
  std::string abort_error;
  for (const pb::Step& step : command.steps()) {
    if (keyspace.work > kAllWorkMax + kWorkPerStep * outcome.steps_size()) {
      abort_error = kTooMuchWork;
      break;
    }
    const size_t published = keyspace.publications.size();
    const pb::StepOutcome& done = *outcome.add_steps() = run_step(step, keyspace);
    keyspace.is_cut_short |= keyspace.is_hurried && keyspace.work > kQuickWorkMax &&
                             outcome.steps_size() < command.steps_size() && !before.empty();
    if (keyspace.is_cut_short) {
      undo();
      return {};
    }
    if (done.aborts()) {
      abort_error = done.error();
      break;
    }
    keyspace.room -= std::min(keyspace.room, done.value().size());
    if (step.publishes() && keyspace.publications.size() > published)
      keyspace.publications.back().set_step(outcome.steps_size() - 1);
  }
  // A step whose answer was withheld has not run, and the error may come from that.
  if (!abort_error.empty() && keyspace.withheld_bytes == 0) {
    undo();
    return all_aborted(command, abort_error);
  }
  if (const size_t bytes = keyspace.answer_bytes() + keyspace.withheld_bytes;
      bytes_max != 0 && bytes > bytes_max) {
    undo();
    outcome.Clear();
    // With a margin, or a collection that keeps growing would never fit.
    outcome.set_refused_bytes(keyspace.is_listing ? bytes + bytes / 8 : bytes);
    return outcome;
  }
  for (Key& key : keyspace.keys) merge_layers(key.state, keyspace);
  for (auto& [name, key] : keyspace.lacking) merge_layers(key.state, keyspace);
  for (pb::Publication& publication : keyspace.publications)
    *outcome.add_publications() = std::move(publication);
  const auto add_supply = [&outcome](Key& key) {
    const uint64_t elements = key.is_written && key.state.value ? take_supply(key) : 0;
    if (elements == 0) return;
    pb::Supply& supply = *outcome.add_supplies();
    supply.set_key(std::string(key.name));
    supply.set_elements(elements);
  };
  std::ranges::for_each(keyspace.keys, add_supply);
  for (auto& [name, key] : keyspace.lacking) add_supply(key);
  if (keyspace.lists_used_keys) {
    for (Key& key : keyspace.keys) list_if_used(key, outcome);
    for (auto& [name, key] : keyspace.lacking) list_if_used(key, outcome);
  }
  if (!keyspace.retry_words.empty()) outcome.set_retry_words(std::move(keyspace.retry_words));
  return outcome;
}

}  // namespace torc::node

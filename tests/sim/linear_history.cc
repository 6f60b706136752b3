#include "tests/sim/linear_history.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "daemon/node/base/util/text.h"
#include "tests/sim/calls.h"
#include "tests/sim/linear_search.h"

namespace torc::sim {
namespace {

// Of the operations before a wrong one.
constexpr size_t kShown = 8;
constexpr size_t kTextMax = 24;

std::string quote(const std::string& text) {
  const size_t cut = text.size() - std::min(text.size(), kTextMax);
  return (cut > 0 ? "'..." : "'") + node::printable(text.substr(cut), kTextMax) + "'";
}

std::string to_string(const node::KeyState& state) {
  if (!state.value) return "absent";
  return quote(*state.value) +
         (state.expires_at_ms == 0 ? "" : " until " + std::to_string(state.expires_at_ms));
}

std::string to_string(const pb::Step& step) {
  const node::UnpackedWords unpacked(step.value());
  const node::Arguments words = unpacked.arguments();
  std::string text = step.has_script() ? "EVAL " + quote(step.script()) : "";
  for (size_t i = 0; i < words.size(); ++i)
    text += (text.empty() ? "" : " ") + node::printable(words[i], kTextMax);
  return text;
}

std::string to_string(const pb::StepOutcome& outcome) {
  std::string text = outcome.error();
  for (const std::string& word : words_in(outcome.value()))
    text += (text.empty() ? "" : " ") + quote(word);
  return text;
}

template <typename Items>
std::string join(const Items& items, const char* between) {
  std::string text;
  for (const auto& item : items) text += (text.empty() ? "" : between) + to_string(item);
  return text;
}

std::string to_string(const LinearHistory::Operation& operation) {
  const auto seconds = [](Instant at) {
    char text[32];
    std::snprintf(text, sizeof(text), "%.6f",
                  static_cast<double>(at.time_since_epoch().count()) / 1e6);
    return std::string(text);
  };
  std::string text = seconds(operation.called_at) + " to " +
                     (operation.is_answered() ? seconds(operation.answered_at) : "?") + ": " +
                     join(operation.command.steps(), ", ");
  if (!operation.is_answered()) return text + " -> unknown";
  if (!operation.outcome) return text + " -> done";
  pb::StepListOutcome outcome;
  static_cast<void>(outcome.ParseFromString(*operation.outcome));
  return text + " -> " + join(outcome.steps(), ", ");
}

}  // namespace

LinearHistory::Id LinearHistory::begin(Instant now, pb::StepList command) {
  operations_.push_back({.command = std::move(command), .called_at = now, .call = ++events_});
  return operations_.size() - 1;
}

void LinearHistory::end(Id id, Instant now, const pb::StepListOutcome* outcome) {
  Operation& operation = operations_[id];
  operation.answered_at = now;
  operation.answer = ++events_;
  if (outcome != nullptr) operation.outcome = comparable(*outcome);
}

std::string LinearHistory::comparable(pb::StepListOutcome outcome) {
  outcome.clear_supplies();  // the daemon keeps them
  return outcome.SerializeAsString();
}

LinearHistory::Finding LinearHistory::check(int64_t expiry_slack_ms) const {
  LinearSearch search(operations_, expiry_slack_ms);
  const LinearSearch::Result result = search.run();
  if (result == LinearSearch::Result::kTooHard) return {.is_too_hard = true};
  if (result == LinearSearch::Result::kFound) return {};
  return {.violation = explain(search.wrong(), search.states())};
}

std::string LinearHistory::explain(const Operation& wrong,
                                   const std::vector<node::KeyState>& states) const {
  std::string text = to_string(wrong) + "; but the key was " + join(states, " or ") + ", after";
  // The last answers before, and what ran at the same time.
  std::vector<const Operation*> before;
  for (const Operation& operation : operations_) {
    if (&operation != &wrong && !operation.is_refused && operation.call < wrong.answer) {
      before.push_back(&operation);
    }
  }
  std::ranges::sort(before, {}, &Operation::answer);
  const auto running = std::ranges::find_if(
      before, [&](const Operation* operation) { return operation->answer > wrong.answer; });
  const auto answered = static_cast<size_t>(running - before.begin());
  before.erase(before.begin(), running - static_cast<long>(std::min(answered, kShown)));
  for (const Operation* operation : before) text += "\n  " + to_string(*operation);
  return text;
}

}  // namespace torc::sim

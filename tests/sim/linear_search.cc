#include "tests/sim/linear_search.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "tests/sim/calls.h"
#include "tests/sim/wall_clock.h"

namespace torc::sim {

LinearSearch::LinearSearch(const std::vector<Operation>& operations, int64_t expiry_slack_ms)
    : expiry_slack_ms_(expiry_slack_ms) {
  struct Event {
    uint64_t at;
    const Operation* operation;
  };
  std::vector<Event> events;
  for (const Operation& operation : operations) {
    if (operation.is_refused) continue;
    events.push_back({operation.call, &operation});
    if (operation.is_answered()) events.push_back({operation.answer, &operation});
  }
  std::ranges::sort(events, {}, &Event::at);
  std::vector<Running> running;
  Slots unanswered = 0;
  for (const auto& [at, operation] : events) {
    if (at == operation->call) {
      is_too_hard_ = is_too_hard_ || !add_running(running, unanswered, *operation);
      continue;
    }
    const auto slot = std::ranges::find(running, operation, &Running::operation);
    if (slot == running.end()) return;
    answers_.push_back({operation, Slots{1} << (slot - running.begin()), running, unanswered});
    *slot = {};
  }
}

bool LinearSearch::add_running(std::vector<Running>& running, Slots& unanswered,
                               const Operation& operation) {
  Running added{.operation = &operation, .only_reads = node::only_reads(operation.command)};
  if (!operation.is_answered() && added.only_reads) return true;
  auto slot = std::ranges::find(running, nullptr, &Running::operation);
  if (slot == running.end()) {
    if (running.size() == kSlots) return false;
    slot = running.emplace(slot);
  }
  if (!operation.is_answered()) {
    const std::string asked = operation.command.SerializeAsString();
    for (size_t other = 0; other < running.size(); ++other) {
      if ((unanswered >> other & 1) == 0) continue;
      const Operation& earlier = *running[other].operation;
      if (earlier.command.SerializeAsString() == asked) {
        added.after |= Slots{1} << other;
      }
    }
    unanswered |= Slots{1} << (slot - running.begin());
  }
  *slot = added;
  return true;
}

LinearSearch::Result LinearSearch::run() {
  if (is_too_hard_) return Result::kTooHard;
  open_.push_back({});
  while (!open_.empty()) {
    const Configuration next = std::move(open_.back());
    open_.pop_back();
    if (next.answer == answers_.size()) return Result::kFound;
    furthest_ = std::max(furthest_, next.answer);
    if (!is_new(next)) continue;
    if (++tries_ > kTriedMax) return Result::kTooHard;
    expand(next);
  }
  return Result::kNone;
}

// Whatever can follow a configuration can follow one like it in which fewer commands without an
// answer took effect.
bool LinearSearch::is_new(const Configuration& configuration) {
  const auto& [answer, state, done] = configuration;
  const Slots unanswered = answers_[answer].unanswered;
  const Slots optional = done & unanswered;
  std::vector<Slots>& tried =
      tried_[{answer, state.value, state.expires_at_ms, state.type, done & ~unanswered}];
  if (std::ranges::any_of(tried, [&](Slots fewer) { return (fewer & ~optional) == 0; })) {
    return false;
  }
  tried.push_back(optional);
  return true;
}

void LinearSearch::expand(const Configuration& from) {
  const Answer& answer = answers_[from.answer];
  if ((from.done & answer.slot) != 0) {
    return open_.push_back({from.answer + 1, from.state, from.done & ~answer.slot});
  }
  // A read takes effect as soon as its answer is right; nothing is lost by that, unless it ends the
  // value.
  for (size_t slot = 0; slot < answer.running.size(); ++slot) {
    if (answer.running[slot].only_reads && follow(from, slot, false)) return;
  }
  const auto follow_both = [&](size_t slot) {
    if (!answer.running[slot].only_reads) follow(from, slot, false);
    follow(from, slot, true);
  };
  const auto answered = static_cast<size_t>(std::countr_zero(answer.slot));
  for (size_t slot = 0; slot < answer.running.size(); ++slot) {
    if (slot != answered) follow_both(slot);
  }
  // The last one is tried first.
  follow_both(answered);
}

// What is when the command in `slot` takes effect next, on the value or after it has expired; false
// if its answer says that it does not.
bool LinearSearch::follow(const Configuration& from, size_t slot, bool is_over) {
  const auto& [operation, reads, after] = answers_[from.answer].running[slot];
  const Slots bit = Slots{1} << slot;
  if (operation == nullptr || (from.done & bit) != 0 || (after & ~from.done) != 0) return false;
  const uint64_t end = from.state.expires_at_ms;
  if (is_over ? !may_be_over(*operation, end) : !may_be_alive(*operation, end)) return false;
  node::KeyState state = is_over ? node::KeyState() : from.state;
  pb::StepListOutcome outcome = apply_to(state, operation->command);
  if (operation->outcome && LinearHistory::comparable(std::move(outcome)) != *operation->outcome)
    return false;
  open_.push_back({from.answer, std::move(state), from.done | bit});
  return true;
}

bool LinearSearch::may_be_over(const Operation& operation, uint64_t expires_at_ms) const {
  if (expires_at_ms == 0) return false;
  const auto earliest = static_cast<int64_t>(expires_at_ms) - expiry_slack_ms_;
  return !operation.is_answered() || WallClock().ms(operation.answered_at) >= earliest;
}

bool LinearSearch::may_be_alive(const Operation& operation, uint64_t expires_at_ms) const {
  const auto latest = static_cast<int64_t>(expires_at_ms) + expiry_slack_ms_;
  return expires_at_ms == 0 || WallClock().ms(operation.called_at) < latest;
}

std::vector<node::KeyState> LinearSearch::states() const {
  std::vector<node::KeyState> states;
  for (const auto& [key, optional] : tried_) {
    const auto& [answer, value, expires_at_ms, type, done] = key;
    const node::KeyState state{value, expires_at_ms, type};
    if (answer == furthest_ && std::ranges::find(states, state) == states.end()) {
      states.push_back(state);
    }
  }
  return states;
}

}  // namespace torc::sim

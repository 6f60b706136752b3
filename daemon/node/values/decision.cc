#include "daemon/node/values/decision.h"

#include <utility>

namespace torc::node {
namespace {

// False: the step leaves it as it is.
bool change_decision(const pb::Decide& step, pb::Decision& held) {
  const bool is_meant = held.lock() == step.decision().lock();
  const bool is_pending = is_meant && held.state() == pb::Decision::PENDING;
  switch (step.verb()) {
    case pb::Decide::OPEN:
      if (!held.lock().empty() && held.lock() != step.spent()) return false;
      held = step.decision();
      held.set_state(pb::Decision::PENDING);
      return true;
    case pb::Decide::AMEND:
    case pb::Decide::COMMIT:
      if (!is_pending) return false;
      held = step.decision();
      held.set_state(step.verb() == pb::Decide::AMEND ? pb::Decision::PENDING
                                                      : pb::Decision::COMMITTED);
      return true;
    case pb::Decide::ABORT:
      if (is_pending) held.set_state(pb::Decision::ABORTED);
      return is_pending;
    case pb::Decide::FREE:
      if (is_meant) held.Clear();
      return is_meant;
    default:
      return false;
  }
}

}  // namespace

pb::StepOutcome decide(const pb::Decide& step, Key& slot) {
  pb::StepOutcome outcome;
  pb::Decision held;
  if (slot.state.value && !held.ParseFromString(*slot.state.value)) {
    outcome.set_error("ERR the decision on a transaction is damaged");
    return outcome;
  }
  outcome.set_is_done(change_decision(step, held));
  if (outcome.is_done()) {
    slot.state = {};
    if (!held.lock().empty()) slot.state.value = held.SerializeAsString();
    slot.is_written = true;
  }
  const std::string& lock = step.decision().lock();
  if (!lock.empty() && lock != held.lock()) return outcome;
  pb::Decision told;
  told.set_lock(held.lock());
  told.set_state(held.state());
  for (pb::Decision::Key& key : *held.mutable_keys()) {
    if (step.wants_all() || (step.has_wanted_key() && key.name() == step.wanted_key()))
      *told.add_keys() = std::move(key);
  }
  outcome.set_value(told.SerializeAsString());
  return outcome;
}

pb::Written written_of(AtomicState state) {
  pb::Written written;
  if (state.value) written.set_value(*std::move(state.value));
  written.set_type(std::to_underlying(state.type));
  written.set_expires_at_ms(state.expires_at_ms);
  return written;
}

AtomicState state_of(const pb::Written& written) {
  if (!written.has_value()) return {};
  return {written.value(), written.expires_at_ms(), static_cast<ValueType>(written.type())};
}

}  // namespace torc::node

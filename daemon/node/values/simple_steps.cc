#include "daemon/node/values/simple_steps.h"

#include <algorithm>
#include <utility>

#include "daemon/node/time/expiry_clock.h"
#include "daemon/node/values/numbers.h"
#include "daemon/node/values/words.h"
#include "storage/tree/layout.h"

namespace torc::node {
namespace {

constexpr const char* kTooManyZeros =
    "TOOBIG the transaction would pad its value with more than 16 MiB of zeros";

// GET takes any value and tells its type, since TYPE, TTL and EXISTS are made of it, too.
bool needs_string(const pb::AtomicStep& step) {
  switch (step.kind()) {
    case pb::AtomicStep::GET:
      return false;
    case pb::AtomicStep::SET:
    case pb::AtomicStep::DELETE:
    case pb::AtomicStep::EXPIRE:
      return step.wants_value() || step.condition() == pb::AtomicStep::EQUAL;
    default:
      return true;
  }
}

bool holds(const pb::AtomicStep& step, const AtomicState& state) {
  switch (step.condition()) {
    case pb::AtomicStep::ABSENT:
      return !state.value;
    case pb::AtomicStep::PRESENT:
      return state.value.has_value();
    case pb::AtomicStep::EQUAL:
      return state.value == step.expected();
    default:
      return true;
  }
}

// When the step has the key expire; 0: never.
uint64_t expiry_of(const pb::AtomicStep& step, const AtomicState& state, uint64_t from_ms) {
  switch (step.expiry_case()) {
    case pb::AtomicStep::kExpiresInMs:
      return expiry_in(step.expires_in_ms(), from_ms);
    case pb::AtomicStep::kExpiresAtMs:
      return expiry_at(step.expires_at_ms());
    case pb::AtomicStep::kKeepsExpiry:
      return state.expires_at_ms;
    case pb::AtomicStep::EXPIRY_NOT_SET:
      break;
  }
  return 0;
}

bool may_expire(const pb::AtomicStep& step, uint64_t before, uint64_t after) {
  if (step.if_none() && before != 0) return false;
  if (step.if_some() && before == 0) return false;
  // 0 is the latest of all.
  if (step.if_later() && after - 1 <= before - 1) return false;
  return !step.if_earlier() || after - 1 < before - 1;
}

void add(const pb::AtomicStep& step, AtomicState& state, pb::StepOutcome& outcome) {
  const auto before = state.value ? parse_integer(*state.value) : int64_t{0};
  int64_t sum = 0;
  if (!before) return outcome.set_error(kNotAnInteger);
  if (__builtin_add_overflow(*before, step.number(), &sum)) {
    return outcome.set_error(kOverflow);
  }
  state.value = std::to_string(sum);
  outcome.set_number(sum);
}

void add_float(const pb::AtomicStep& step, AtomicState& state, size_t room,
               pb::StepOutcome& outcome) {
  const auto before = state.value ? parse_float(*state.value) : 0.0L;
  const auto number = parse_float(step.value());
  if (!before || !number) return outcome.set_error(kNotAFloat);
  auto text = float_text(*before + *number);
  if (!text) return outcome.set_error(kNoFiniteSum);
  if (text->size() > room) return outcome.set_error(kTooMuch);
  outcome.set_value(*text);
  state.value = std::move(text);
}

// Of the value that the step would leave.
bool check_bytes(size_t bytes, pb::StepOutcome& outcome) {
  if (bytes <= kValueBytesMax) return true;
  outcome.set_error("TOOBIG value of " + std::to_string(bytes) + " bytes, at most " +
                    std::to_string(kValueBytesMax));
  return false;
}

void append(const pb::AtomicStep& step, AtomicState& state, pb::StepOutcome& outcome) {
  const size_t bytes = (state.value ? state.value->size() : 0) + step.value().size();
  if (!check_bytes(bytes, outcome)) return;
  if (!state.value) state.value.emplace();
  *state.value += step.value();
  outcome.set_number(static_cast<int64_t>(bytes));
}

void set_range(const pb::AtomicStep& step, AtomicState& state, size_t& zeros_left,
               pb::StepOutcome& outcome) {
  if (step.number() < 0) return outcome.set_error("ERR offset is out of range");
  const size_t before = state.value ? state.value->size() : 0;
  const size_t after = std::max(before, range_end(step));
  if (!check_bytes(after, outcome)) return;
  if (step.value().empty()) {
    outcome.set_is_done(false);
  } else {
    const auto offset = static_cast<size_t>(step.number());
    const size_t zeros = offset - std::min(offset, before);
    if (zeros > zeros_left) return outcome.set_error(kTooManyZeros);
    zeros_left -= zeros;
    if (!state.value) state.value.emplace();
    state.value->resize(after);
    state.value->replace(offset, step.value().size(), step.value());
  }
  outcome.set_number(static_cast<int64_t>(after));
}

void expire(const pb::AtomicStep& step, AtomicState& state, uint64_t from_ms,
            pb::StepOutcome& outcome) {
  const uint64_t at = expiry_of(step, state, from_ms);
  outcome.set_is_done(state.value && may_expire(step, state.expires_at_ms, at));
  if (outcome.is_done()) state.expires_at_ms = at;
}

}  // namespace

size_t range_end(const pb::AtomicStep& step) {
  if (step.kind() != pb::AtomicStep::SET_RANGE || step.number() < 0 || step.value().empty())
    return 0;
  return static_cast<size_t>(step.number()) + step.value().size();
}

pb::StepOutcome run_simple_step(const pb::AtomicStep& step, Key& key, Keyspace& keyspace) {
  AtomicState& state = key.state;
  const uint64_t from_ms = keyspace.now_ms + keyspace.margin_ms;
  const uint64_t expiry_before = state.expires_at_ms;
  pb::StepOutcome outcome;
  outcome.set_existed(state.value.has_value());
  outcome.set_type(std::to_underlying(state.type));
  const bool hides_siblings =
      state.type == ValueType::kCausal && step.kind() == pb::AtomicStep::SET && holds(step, state);
  if (hides_siblings || (state.type != ValueType::kString && needs_string(step))) {
    outcome.set_error(wrong_type_error(state.type));
    return outcome;
  }
  outcome.set_is_done(holds(step, state));
  const bool is_read = step.kind() == pb::AtomicStep::GET;
  if (state.value && is_read && step.omits_value()) {
    outcome.set_number(static_cast<int64_t>(state.value->size()));
  } else if (state.value && (is_read || step.wants_value())) {
    if (state.value->size() > keyspace.room) {
      outcome.set_is_done(false);
      outcome.set_error(kTooMuch);
      return outcome;
    }
    outcome.set_value(*state.value);
  }
  if (!outcome.is_done()) return outcome;
  switch (step.kind()) {
    case pb::AtomicStep::SET:
      if (!check_bytes(step.value().size(), outcome)) break;
      state.expires_at_ms = expiry_of(step, state, from_ms);
      state.value = step.value();
      state.type = static_cast<ValueType>(step.type());
      if (state.type != ValueType::kString &&
          !storage::tree::stays_flat(state.type, step.value(), keyspace.limits)) {
        if (auto root = storage::tree::root_of(state.type, step.value(), keyspace.limits))
          state.value = std::move(root);
      }
      break;
    case pb::AtomicStep::DELETE:
      state = {};
      break;
    case pb::AtomicStep::ADD:
      add(step, state, outcome);
      break;
    case pb::AtomicStep::ADD_FLOAT:
      add_float(step, state, keyspace.room, outcome);
      break;
    case pb::AtomicStep::APPEND:
      append(step, state, outcome);
      break;
    case pb::AtomicStep::SET_RANGE:
      set_range(step, state, keyspace.zeros_left, outcome);
      break;
    case pb::AtomicStep::EXPIRE:
      expire(step, state, from_ms, outcome);
      break;
    default:
      outcome.set_expires_at_ms(static_cast<int64_t>(state.expires_at_ms));
  }
  if (!outcome.error().empty()) outcome.set_is_done(false);
  key.is_written |= outcome.is_done() && !is_read && (state.value || outcome.existed());
  if (outcome.is_done() && state.expires_at_ms != expiry_before) {
    keyspace.has_read_time |= step.has_expires_at_ms();
    keyspace.has_begun_lifetime |= step.expires_in_ms() > 0;
  }
  // A locked key keeps a value whose time is over.
  const bool is_new = state.expires_at_ms != expiry_before && state.expires_at_ms != 0;
  if (is_new && state.expires_at_ms <= keyspace.now_ms) state = {};
  return outcome;
}

}  // namespace torc::node

#include "daemon/node/values/steps.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <limits>
#include <utility>
#include <vector>

#include "daemon/node/base/request.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {
namespace {

constexpr const char* kNotAnInteger = "ERR value is not an integer or out of range";
constexpr const char* kNotAFloat = "ERR value is not a valid float";
constexpr const char* kTooMuch = "TOOBIG the answers have more than 16 MiB together";
constexpr const char* kTooManyZeros =
    "TOOBIG the transaction would pad its value with more than 16 MiB of zeros";
constexpr const char* kUnknownStep =
    "ERR the daemon that leads this key does not know the command, and nothing has happened: "
    "upgrade it";

// As Redis reads them: an integer has one spelling, a decimal number those of C. Longer ones are
// none, so that a value of many digits takes no time.
constexpr size_t kIntegerBytesMax = 20;
constexpr size_t kFloatBytesMax = 5 * 1024 - 1;

std::optional<int64_t> parse_integer(const std::string& text) {
  int64_t number = 0;
  std::from_chars(text.data(), text.data() + std::min(text.size(), kIntegerBytesMax), number);
  if (std::to_string(number) != text) return std::nullopt;
  return number;
}

std::optional<long double> parse_float(const std::string& text) {
  if (text.empty() || text.size() > kFloatBytesMax) return std::nullopt;
  if (std::isspace(static_cast<unsigned char>(text[0])) != 0) return std::nullopt;
  char* end = nullptr;
  errno = 0;
  // Beyond the range of a double, strtold() takes up to 0.1 ms; strtod() gives up at once.
  const double about = std::strtod(text.c_str(), &end);
  const bool is_out_of_range = errno == ERANGE;
  if (end != text.data() + text.size() || std::isnan(about)) return std::nullopt;
  if (is_out_of_range) return std::isinf(about) ? std::nullopt : std::optional(0.0L);
  return std::strtold(text.c_str(), nullptr);
}

// The digits of a positive whole number, by Horner's rule from 29 bits at a time.
std::string digits_of(long double whole) {
  constexpr int kBits = 29;
  constexpr uint64_t kBase = 1'000'000'000;  // above 2^kBits
  std::vector<uint64_t> groups;              // the lowest first
  int bits = 0;
  for (long double rest = std::frexp(whole, &bits); bits > 0; bits -= kBits) {
    const int shift = std::min(bits, kBits);
    rest *= 1 << shift;
    auto carry = static_cast<uint64_t>(rest);
    rest -= carry;
    for (uint64_t& group : groups) {
      carry += group << shift;
      group = carry % kBase;
      carry /= kBase;
    }
    if (carry != 0) groups.push_back(carry);
  }
  std::string text;
  for (; !groups.empty(); groups.pop_back()) text.append(std::to_string(kBase + groups.back()), 1);
  return text.erase(0, text.find_first_not_of('0'));
}

// As Redis writes them: 17 digits, without an exponent, and without zeros at the end.
std::string to_text(long double number) {
  // No long double of that size has a fraction. Near 1e300, to_chars() takes 35 times as long as
  // for a small number.
  if (std::fabs(number) >= 0x1p113L) return (number < 0 ? "-" : "") + digits_of(std::fabs(number));
  char buffer[64];
  const auto [end, error] =
      std::to_chars(buffer, buffer + sizeof(buffer), number, std::chars_format::fixed, 17);
  if (error != std::errc()) return {};
  std::string text(buffer, end);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

// A daemon of a later version may send kinds and conditions that this one cannot carry out.
bool is_known(const pb::AtomicStep& step) {
  static_assert(pb::AtomicStep::Kind_MAX == pb::AtomicStep::SET_RANGE, "add it to run()");
  static_assert(pb::AtomicStep::Condition_MAX == pb::AtomicStep::EQUAL, "add it to holds()");
  return pb::AtomicStep::Kind_IsValid(step.kind()) &&
         pb::AtomicStep::Condition_IsValid(step.condition());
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
    return outcome.set_error("ERR increment or decrement would overflow");
  }
  state.value = std::to_string(sum);
  outcome.set_number(sum);
}

void add_float(const pb::AtomicStep& step, AtomicState& state, size_t room,
               pb::StepOutcome& outcome) {
  const auto before = state.value ? parse_float(*state.value) : 0.0L;
  const auto number = parse_float(step.value());
  if (!before || !number) return outcome.set_error(kNotAFloat);
  const long double sum = *before + *number;
  // Beyond the range of a double a number has thousands of digits, and takes a millisecond to
  // write.
  if (!(std::fabs(sum) <= std::numeric_limits<double>::max())) {
    return outcome.set_error("ERR increment would produce NaN or Infinity");
  }
  std::string text = to_text(sum);
  if (text.size() > room) return outcome.set_error(kTooMuch);
  outcome.set_value(text);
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

// Where the bytes of a SET_RANGE end; 0: it is another step, or writes nothing.
size_t range_end(const pb::AtomicStep& step) {
  if (step.kind() != pb::AtomicStep::SET_RANGE || step.number() < 0 || step.value().empty())
    return 0;
  return static_cast<size_t>(step.number()) + step.value().size();
}

// `zeros_left`: a few bytes of a transaction could else fill and delete 16 MiB hundreds of times.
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

// Durations count `from_ms`. `room` is for the bytes of values in the outcome.
pb::StepOutcome run(const pb::AtomicStep& step, AtomicState& state, uint64_t from_ms, size_t room,
                    size_t& zeros_left) {
  pb::StepOutcome outcome;
  outcome.set_existed(state.value.has_value());
  outcome.set_is_done(holds(step, state));
  const bool is_read = step.kind() == pb::AtomicStep::GET;
  if (state.value && is_read && step.omits_value()) {
    outcome.set_number(static_cast<int64_t>(state.value->size()));
  } else if (state.value && (is_read || step.wants_value())) {
    if (state.value->size() > room) {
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
      break;
    case pb::AtomicStep::DELETE:
      state = {};
      break;
    case pb::AtomicStep::ADD:
      add(step, state, outcome);
      break;
    case pb::AtomicStep::ADD_FLOAT:
      add_float(step, state, room, outcome);
      break;
    case pb::AtomicStep::APPEND:
      append(step, state, outcome);
      break;
    case pb::AtomicStep::SET_RANGE:
      set_range(step, state, zeros_left, outcome);
      break;
    case pb::AtomicStep::EXPIRE:
      expire(step, state, from_ms, outcome);
      break;
    default:
      outcome.set_expires_at_ms(static_cast<int64_t>(state.expires_at_ms));
  }
  if (!outcome.error().empty()) outcome.set_is_done(false);
  return outcome;
}

// What the command can return at most, if that is above its limit; else 0.
size_t refused_bytes(const pb::AtomicCommand& command, const AtomicState& state) {
  if (command.returned_bytes_max() == 0) return 0;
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

}  // namespace

bool only_reads(const pb::AtomicCommand& command) {
  return !command.steps().empty() &&
         std::ranges::all_of(command.steps(), [](const pb::AtomicStep& step) {
           return step.kind() == pb::AtomicStep::GET;
         });
}

bool returns_value(const pb::AtomicStep& step) {
  return step.wants_value() || (step.kind() == pb::AtomicStep::GET && !step.omits_value());
}

size_t padding_bytes_max(const pb::AtomicCommand& command) {
  size_t bytes = 0;
  for (const pb::AtomicStep& step : command.steps()) {
    const size_t end = range_end(step);
    if (end != 0 && end <= kValueBytesMax) bytes += end - step.value().size();
  }
  return std::min(bytes, kValueBytesMax);
}

pb::AtomicOutcome apply(const pb::AtomicCommand& command, AtomicState& state, uint64_t now_ms,
                        uint64_t margin_ms) {
  pb::AtomicOutcome outcome;
  if (!std::ranges::all_of(command.steps(), is_known)) {
    for (int i = 0; i < command.steps_size(); ++i) outcome.add_steps()->set_error(kUnknownStep);
    return outcome;
  }
  outcome.set_refused_bytes(refused_bytes(command, state));
  if (outcome.refused_bytes() > 0) return outcome;
  size_t room = kValueBytesMax;
  size_t zeros_left = kValueBytesMax;
  for (const pb::AtomicStep& step : command.steps()) {
    *outcome.add_steps() = run(step, state, now_ms + margin_ms, room, zeros_left);
    if (state.expires_at_ms != 0 && state.expires_at_ms <= now_ms) state = {};
    room -= outcome.steps().rbegin()->value().size();
  }
  return outcome;
}

}  // namespace torc::node

#include "daemon/node/values/step_options.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include "daemon/node/values/numbers.h"
#include "daemon/node/values/words.h"

namespace torc::node {
namespace {

using Step = pb::AtomicStep;

std::unexpected<std::string> refuse_words(std::string error) {
  return std::unexpected(std::move(error));
}

std::unexpected<std::string> bad_time(const Arguments& arguments) {
  return refuse_words("ERR invalid expire time in '" + lower_case(arguments[0]) + "' command");
}

Step step_of_kind(Step::Kind kind) {
  Step step;
  step.set_kind(kind);
  return step;
}

int64_t unit_ms_of(std::string_view word) {
  return word.starts_with('P') || word.starts_with('p') ? 1 : 1000;
}

// One of EX PX EXAT PXAT KEEPTTL PERSIST. As in Redis, the same one may stand there again, and the
// last number counts; it is looked at once all options are known.
struct ExpiryOption {
  std::string_view word{};  // in capitals; empty: none was given
  std::string_view number{};

  // Takes argument number `i` and moves `i` to its last part; false when it is none of these, or
  // does not go with the one before.
  bool take(const Arguments& arguments, size_t& i) {
    static constexpr std::array<std::string_view, 6> kWords = {"EX",   "PX",      "EXAT",
                                                               "PXAT", "KEEPTTL", "PERSIST"};
    const auto* const known = std::ranges::find_if(
        kWords, [&](std::string_view one) { return equals_word(arguments[i], one); });
    if (known == kWords.end() || (!word.empty() && word != *known)) return false;
    word = *known;
    if (word == "KEEPTTL" || word == "PERSIST") return true;
    if (i + 1 == arguments.size()) return false;
    number = arguments[++i];
    return true;
  }

  ParsedStep added_to(Step step, const Arguments& arguments) const {
    if (word == "KEEPTTL") step.set_keeps_expiry(true);
    if (word == "PERSIST") step.set_if_some(true);
    if (word.empty() || word == "KEEPTTL" || word == "PERSIST") return step;
    const std::optional<int64_t> time = parse_integer(number);
    if (!time) return refuse_words(kNotAnInteger);
    const bool is_absolute = word.ends_with("AT");
    const int64_t unit_ms = unit_ms_of(word);
    if (*time <= 0 || *time > (is_absolute ? INT64_MAX : kExpiryMsMax) / unit_ms)
      return bad_time(arguments);
    is_absolute ? step.set_expires_at_ms(*time * unit_ms) : step.set_expires_in_ms(*time * unit_ms);
    return step;
  }
};

// NX, XX or IFEQ and a value; as ExpiryOption::take().
bool take_condition(const Arguments& arguments, size_t& i, Step& step) {
  const std::string_view word = arguments[i];
  const auto condition = equals_word(word, "NX")     ? Step::ABSENT
                         : equals_word(word, "XX")   ? Step::PRESENT
                         : equals_word(word, "IFEQ") ? Step::EQUAL
                                                     : Step::ALWAYS;
  if (condition == Step::ALWAYS) return false;
  if (step.condition() != Step::ALWAYS && step.condition() != condition) return false;
  step.set_condition(condition);
  if (condition != Step::EQUAL) return true;
  if (i + 1 == arguments.size()) return false;
  step.set_expected(std::string(arguments[++i]));
  return true;
}

}  // namespace

ParsedStep parse_set(const Arguments& arguments) {
  Step step = step_of_kind(Step::SET);
  ExpiryOption expiry;
  for (size_t i = 3; i < arguments.size(); ++i) {
    if (equals_word(arguments[i], "GET")) {
      step.set_wants_value(true);
    } else if (!take_condition(arguments, i, step) &&
               (!expiry.take(arguments, i) || expiry.word == "PERSIST")) {
      return refuse_words("ERR syntax error");
    }
  }
  return expiry.added_to(std::move(step), arguments);
}

ParsedStep parse_setex(const Arguments& arguments) {
  const ExpiryOption expiry{unit_ms_of(arguments[0]) == 1 ? "PX" : "EX", arguments[2]};
  return expiry.added_to(step_of_kind(Step::SET), arguments);
}

ParsedStep parse_getex(const Arguments& arguments) {
  ExpiryOption expiry;
  for (size_t i = 2; i < arguments.size(); ++i) {
    if (!expiry.take(arguments, i) || expiry.word == "KEEPTTL")
      return refuse_words("ERR syntax error");
  }
  Step step = step_of_kind(Step::EXPIRE);
  step.set_wants_value(true);
  return expiry.added_to(std::move(step), arguments);
}

// A time that has passed is as good as any: the key expires at once.
ParsedStep parse_expire(const Arguments& arguments) {
  Step step = step_of_kind(Step::EXPIRE);
  if (equals_word(arguments[0], "PERSIST")) {
    step.set_if_some(true);
    return step;
  }
  for (size_t i = 3; i < arguments.size(); ++i) {
    const std::string_view option = arguments[i];
    if (equals_word(option, "NX")) {
      step.set_if_none(true);
    } else if (equals_word(option, "XX")) {
      step.set_if_some(true);
    } else if (equals_word(option, "GT")) {
      step.set_if_later(true);
    } else if (equals_word(option, "LT")) {
      step.set_if_earlier(true);
    } else {
      return refuse_words("ERR Unsupported option " + escaped(option, 64));
    }
  }
  if (step.if_none() && (step.if_some() || step.if_later() || step.if_earlier()))
    return refuse_words("ERR NX and XX, GT or LT options at the same time are not compatible");
  if (step.if_later() && step.if_earlier())
    return refuse_words("ERR GT and LT options at the same time are not compatible");
  const std::optional<int64_t> time = parse_integer(arguments[2]);
  if (!time) return refuse_words(kNotAnInteger);
  const bool is_absolute = lower_case(arguments[0]).ends_with("at");
  const int64_t unit_ms = unit_ms_of(arguments[0]);
  if (*time > (is_absolute ? INT64_MAX : kExpiryMsMax) / unit_ms || *time < INT64_MIN / unit_ms)
    return bad_time(arguments);
  is_absolute ? step.set_expires_at_ms(*time * unit_ms) : step.set_expires_in_ms(*time * unit_ms);
  return step;
}

ParsedStep parse_add(const Arguments& arguments) {
  const std::optional<int64_t> number = arguments.size() > 2 ? parse_integer(arguments[2]) : 1;
  if (!number) return refuse_words(kNotAnInteger);
  const bool subtracts = equals_word(arguments[0].substr(0, 4), "DECR");
  if (subtracts && *number == INT64_MIN) return refuse_words("ERR decrement would overflow");
  Step step = step_of_kind(Step::ADD);
  step.set_number(subtracts ? -*number : *number);
  return step;
}

ParsedStep parse_setrange(const Arguments& arguments) {
  const std::optional<int64_t> offset = parse_integer(arguments[2]);
  if (!offset) return refuse_words(kNotAnInteger);
  if (*offset < 0) return refuse_words("ERR offset is out of range");
  Step step = step_of_kind(Step::SET_RANGE);
  step.set_number(*offset);
  return step;
}

ParsedStep parse_plain_step(const Arguments& arguments) {
  const auto is = [&](std::string_view name) { return equals_word(arguments[0], name); };
  Step step = step_of_kind(is("INCRBYFLOAT")               ? Step::ADD_FLOAT
                           : is("APPEND")                  ? Step::APPEND
                           : is("GETDEL") || is("DELIFEQ") ? Step::DELETE
                                                           : Step::SET);
  step.set_wants_value(is("GETSET") || is("GETDEL"));
  if (is("SETNX")) step.set_condition(Step::ABSENT);
  if (is("DELIFEQ")) {
    step.set_condition(Step::EQUAL);
    step.set_expected(std::string(arguments[2]));
  } else if (arguments.size() > 2) {
    step.set_value(std::string(arguments[2]));
  }
  return step;
}

}  // namespace torc::node

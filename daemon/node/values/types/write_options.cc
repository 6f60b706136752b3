#include "daemon/node/values/types/write_options.h"

#include <algorithm>
#include <array>

namespace torc::node::commands {
namespace {

// One of the options EX, PX, EXAT, PXAT, KEEPTTL and PERSIST. As in Redis, the same option may be
// repeated, and its last number counts. That number is checked once all options are known.
struct ExpiryOption {
  std::string_view word{};  // This is in capitals, or empty if no option was given.
  size_t number = 0;        // This word has the time, unless it is 0.

  // Takes word `i`, and moves `i` to the option's last word. Returns false if it is none of these
  // options, or contradicts an earlier one.
  bool take(const Call& call, size_t& i) {
    static constexpr std::array<std::string_view, 6> kWords = {"EX",   "PX",      "EXAT",
                                                               "PXAT", "KEEPTTL", "PERSIST"};
    const auto* const known =
        std::ranges::find_if(kWords, [&](std::string_view one) { return call.is(i, one); });
    if (known == kWords.end() || (!word.empty() && word != *known)) return false;
    word = *known;
    if (word == "KEEPTTL" || word == "PERSIST") return true;
    if (i + 1 == call.size()) return false;
    number = ++i;
    return true;
  }

  Expiry expiry(Call& call) const {
    return number != 0 ? expiry_in_word(call, number, word, 1) : Expiry();
  }
};

// Takes NX, XX, or IFEQ or IFNE with a value, in the manner of ExpiryOption::take().
bool take_condition(const Call& call, size_t& i, SetOptions& options) {
  using enum SetOptions::Condition;
  const auto condition = call.is(i, "NX")            ? kAbsent
                         : call.is(i, "XX")          ? kPresent
                         : call.is_option(i, "IFEQ") ? kEqual
                         : call.is_option(i, "IFNE") ? kUnequal
                                                     : kAlways;
  if (condition == kAlways || (options.condition != kAlways && options.condition != condition))
    return false;
  options.condition = condition;
  if (condition == kEqual || condition == kUnequal) options.expected = call[++i];
  return true;
}

// Reads the options of SET from word `first` on.
SetOptions set_options_from(Call& call, size_t first) {
  SetOptions options;
  ExpiryOption expiry;
  for (size_t i = first; i < call.size() && !call.failed(); ++i) {
    const bool is_only_of_set = call.is(i, "GET") || call.is(i, "IFEQ") || call.is(i, "IFNE");
    if (is_only_of_set && !call.is(0, "SET")) call.fail(kSyntaxError);
    if (call.is(i, "GET")) {
      options.answers_former = true;
    } else if (!take_condition(call, i, options) &&
               (!expiry.take(call, i) || expiry.word == "PERSIST")) {
      call.fail(kSyntaxError);
    }
  }
  options.keeps_expiry = expiry.word == "KEEPTTL";
  options.expiry = expiry.expiry(call);
  return options;
}

}  // namespace

Expiry expiry_in_word(Call& call, size_t i, std::string_view unit, int64_t least) {
  const bool is_ms = equals_word(unit.substr(0, 1), "P") || equals_word(unit.substr(0, 2), "HP");
  const int64_t unit_ms = is_ms ? 1 : 1000;
  const bool is_absolute = equals_word(unit.substr(unit.size() - 2), "AT");
  const int64_t time = call.integer(i);
  if (time < std::max(least, INT64_MIN / unit_ms) ||
      time > (is_absolute ? INT64_MAX : kExpiryMsMax) / unit_ms)
    call.fail("ERR invalid expire time in '" + lower_case(call[0]) + "' command");
  if (call.failed()) return {};
  return is_absolute ? Expiry{.at_ms = time * unit_ms} : Expiry{.in_ms = time * unit_ms};
}

SetOptions set_options(Call& call) {
  SetOptions options = set_options_from(call, 3);
  options.value = call[2];
  return options;
}

SetOptions msetex_options(Call& call) {
  constexpr const char* kWrongCount = "ERR invalid numkeys value or out of range";
  const size_t count = call.at_least(1, 1, kWrongCount);
  if (count > INT32_MAX) call.fail(kWrongCount);
  if (count > (call.size() - 2) / 2) call.fail(kSyntaxError);
  return set_options_from(call, 2 + 2 * count);
}

SetOptions setex_options(Call& call) {
  return {.value = call[3], .expiry = expiry_in_word(call, 2, call[0], 1)};
}

bool ExpireOptions::allows(uint64_t before, uint64_t after) const {
  if (if_none && before != 0) return false;
  if (if_some && before == 0) return false;
  // Subtracting 1 makes 0, which means never, the latest time of all.
  if (if_later && after - 1 <= before - 1) return false;
  return !if_earlier || after - 1 < before - 1;
}

ExpireOptions expire_conditions(Call& call, size_t end) {
  ExpireOptions options;
  for (size_t i = 3; i < end && !call.failed(); ++i) {
    if (call.is(i, "NX")) {
      options.if_none = true;
    } else if (call.is(i, "XX")) {
      options.if_some = true;
    } else if (call.is(i, "GT")) {
      options.if_later = true;
    } else if (call.is(i, "LT")) {
      options.if_earlier = true;
    } else {
      call.fail("ERR Unsupported option " + escaped(call[i], 64));
    }
  }
  if (options.if_none && (options.if_some || options.if_later || options.if_earlier))
    call.fail("ERR NX and XX, GT or LT options at the same time are not compatible");
  if (options.if_later && options.if_earlier)
    call.fail("ERR GT and LT options at the same time are not compatible");
  return options;
}

ExpireOptions expire_options(Call& call) {
  ExpireOptions options = expire_conditions(call, call.size());
  // A time that has passed is valid: the key then expires at once.
  options.expiry = expiry_in_word(call, 2, call[0], INT64_MIN);
  return options;
}

Expiry FieldOptions::expiry(Call& call) const {
  return number != 0 ? expiry_in_word(call, number, unit, 0) : Expiry();
}

FieldOptions field_options(Call& call, size_t end) {
  using enum SetOptions::Condition;
  const bool sets = call.is(0, "HSETEX");
  FieldOptions options;
  ExpiryOption expiry;
  for (size_t i = 2; i < end && !call.failed(); ++i) {
    const bool is_of_key = call.is(i, "NX") || call.is(i, "XX");
    if (sets && (is_of_key || call.is(i, "FNX") || call.is(i, "FXX"))) {
      const auto wanted = call.is(i, "NX") || call.is(i, "FNX") ? kAbsent : kPresent;
      auto& condition = is_of_key ? options.of_key : options.of_fields;
      if (condition != kAlways && condition != wanted) call.fail(kSyntaxError);
      condition = wanted;
    } else if (!expiry.take(call, i) || i == end || expiry.word == (sets ? "PERSIST" : "KEEPTTL")) {
      call.fail(kSyntaxError);
    }
  }
  options.unit = expiry.word;
  options.number = expiry.number;
  return options;
}

Expiry getex_expiry(Call& call) {
  ExpiryOption option;
  for (size_t i = 2; i < call.size() && !call.failed(); ++i) {
    if (!option.take(call, i) || option.word == "KEEPTTL") call.fail(kSyntaxError);
  }
  return option.expiry(call);
}

int64_t increment_of(Call& call) {
  const int64_t number = call.size() > 2 ? call.integer(2) : 1;
  if (!equals_word(call[0].substr(0, 4), "DECR")) return number;
  if (number != INT64_MIN) return -number;
  call.fail("ERR decrement would overflow");
  return 0;
}

size_t setrange_offset(Call& call) {
  const int64_t offset = call.integer(2);
  if (offset < 0) call.fail("ERR offset is out of range");
  return call.failed() ? 0 : static_cast<size_t>(offset);
}

void change_expiry(Call& call, Key& key, const Expiry& expiry) {
  set_expiry(key, expiry, call.keyspace);
  call.notify(key, expiry.is_never() ? "persist" : key.state.value ? "expire" : "expired");
}

}  // namespace torc::node::commands

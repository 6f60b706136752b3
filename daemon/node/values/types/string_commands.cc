// The commands on strings.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "daemon/node/values/aborts.h"
#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/helpers.h"
#include "daemon/node/values/types/write_options.h"

namespace torc::node::commands {
namespace {

constexpr ValueType kString = ValueType::kString;

// Of the value that the command would leave.
void check_value_bytes(Call& call, size_t bytes) {
  constexpr size_t kBytesMaxOfRedis = 512 << 20;
  if (bytes > kBytesMaxOfRedis)
    call.fail("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  if (bytes > kValueBytesMax)
    call.fail("TOOBIG value of " + std::to_string(bytes) + " bytes, at most " +
              std::to_string(kValueBytesMax));
}

// The first key's string, made if there is none, of which so many bytes are about to be written.
// REQUIRES: the call has checked its type, and has not failed.
std::string& string_to_write(Call& call, size_t bytes) {
  Key& key = call.key(1);
  key.is_written = true;
  call.keyspace.work += bytes / kBytesPerWork;
  return key.state.value ? *key.state.value : key.state.value.emplace();
}

// A write that answers the value before needs the right to read, also if there is none.
void answer_former(Call& call) {
  call.reveal();
  get(call);
}

bool has_string(Call& call, std::string_view expected) {
  return call.value(1, kString) == expected && call.exists(1);
}

// After its expiry is set, which may have ended it at once.
void notify_set(Call& call, Key& key, const SetOptions& options) {
  call.notify(key, key.state.value ? "set" : "expired");
  if (!options.expiry.is_never()) call.notify(key, "expire");
}

// Whether its condition held.
bool set_string(Call& call, const SetOptions& options) {
  using enum SetOptions::Condition;
  if (options.condition == kAbsent && call.exists(1)) return false;
  if (options.condition == kPresent && !call.exists(1)) return false;
  if (options.condition == kEqual && !has_string(call, options.expected)) return false;
  Key& key = call.key(1);
  if (key.state.type == ValueType::kCausal) call.fail(kOverwritesCausalKey);
  check_value_bytes(call, options.value.size());
  if (call.failed()) return false;
  call.put(key, {std::string(options.value), key.state.expires_at_ms});
  if (!options.keeps_expiry) set_expiry(key, options.expiry, call.keyspace);
  notify_set(call, key, options);
  return true;
}

// These words are keys, each with its value. All are set, or none if the condition fails for one.
bool set_pairs(Call& call, Range pairs, const SetOptions& options) {
  using enum SetOptions::Condition;
  for (size_t i = pairs.begin; i < pairs.end; i += 2) {
    if (options.condition == (call.exists(i) ? kAbsent : kPresent)) return false;
    if (call.key(i).state.type == ValueType::kCausal) call.fail(kOverwritesCausalKey);
    if (call[i + 1].size() > kValueBytesMax) call.fail("TOOBIG a value has at most 16 MiB");
  }
  for (size_t i = pairs.begin; i < pairs.end && !call.failed(); i += 2) {
    Key& key = call.key(i);
    call.put(key, {std::string(call[i + 1]), key.state.expires_at_ms});
    call.notify(key, "set");
    if (!options.expiry.is_never()) call.notify(key, "expire");
    if (!options.keeps_expiry) set_expiry(key, options.expiry, call.keyspace);
    if (!key.state.value) call.notify(key, "expired");
  }
  return true;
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
  const SetOptions options = set_options(call);
  if (options.answers_former) answer_former(call);
  const bool is_set = set_string(call, options);
  if (!options.answers_former) is_set ? call.reply.simple("OK") : call.reply.null();
}

void setex(Call& call) {
  set_string(call, setex_options(call));
  call.reply.simple("OK");
}

void setnx(Call& call) {
  const bool is_set =
      set_string(call, {.value = call[2], .condition = SetOptions::Condition::kAbsent});
  call.reply.integer(is_set ? 1 : 0);
}

void mset(Call& call) {
  using enum SetOptions::Condition;
  if (call.size() % 2 == 0) return call.fail_arity();
  const bool only_new = call.is(0, "MSETNX");
  const bool is_set =
      set_pairs(call, {1, call.size()}, {.condition = only_new ? kAbsent : kAlways});
  only_new ? call.reply.integer(is_set ? 1 : 0) : call.reply.simple("OK");
}

void msetex(Call& call) {
  const SetOptions options = msetex_options(call);
  if (call.failed()) return;
  const Range pairs{2, 2 + 2 * static_cast<size_t>(call.integer(1))};
  call.reply.integer(set_pairs(call, pairs, options) ? 1 : 0);
}

void getset(Call& call) {
  answer_former(call);
  set_string(call, {.value = call[2]});
}

void getdel(Call& call) {
  answer_former(call);
  call.put(1, {});
  call.notify(1, "del");
}

void delifeq(Call& call) {
  const bool is_equal = has_string(call, call[2]);
  call.reply.integer(is_equal ? 1 : 0);
  if (!is_equal) return;
  call.put(1, {});
  call.notify(1, "del");
}

void getex(Call& call) {
  const Expiry expiry = getex_expiry(call);
  answer_former(call);
  Key& key = call.key(1);
  if (call.size() == 2 || !key.state.value) return;
  if (!expiry.is_never() || key.state.expires_at_ms != 0) change_expiry(call, key, expiry);
}

void incr(Call& call) {
  call.reveal();
  const int64_t increment = increment_of(call);
  const std::optional<int64_t> before = call.exists(1) ? parse_integer(call.value(1, kString)) : 0;
  if (!before) return call.fail(kNotAnInteger);
  int64_t sum = 0;
  if (__builtin_add_overflow(*before, increment, &sum)) call.fail(kOverflow);
  if (call.failed()) return;
  call.reply.integer(sum);
  string_to_write(call, 0) = std::to_string(sum);
  call.notify(1, "incrby");
}

void incrbyfloat(Call& call) {
  call.reveal();
  const auto before = call.exists(1) ? parse_float(call.value(1, kString)) : 0.0L;
  const auto increment = parse_float(call[2]);
  if (!before || !increment) return call.fail(kNotAFloat);
  std::optional<std::string> sum = float_text(*before + *increment);
  if (!sum) return call.fail(kNoFiniteSum);
  call.show(*sum);
  if (call.failed()) return;
  const size_t bytes = call[2].size() + sum->size();
  string_to_write(call, bytes) = *std::move(sum);
  call.notify(1);
}

void append(Call& call) {
  const size_t bytes = call.value(1, kString).size() + call[2].size();
  check_value_bytes(call, bytes);
  if (call.failed()) return;
  call.show_count(bytes);
  string_to_write(call, call[2].size()) += call[2];
  call.notify(1);
}

void setrange(Call& call) {
  const size_t offset = setrange_offset(call);
  const std::string_view part = call[3];
  const size_t before = call.value(1, kString).size();
  if (part.empty()) return call.show_count(before);
  const size_t end = offset + part.size();
  const size_t after = std::max(before, end);
  const size_t zeros = offset - std::min(offset, before);
  check_value_bytes(call, after);
  if (zeros > call.keyspace.zeros_left)
    call.fail("TOOBIG the transaction would pad its value with more than 16 MiB of zeros");
  if (call.failed()) return;
  call.keyspace.zeros_left -= zeros;
  call.show_count(after);
  std::string& value = string_to_write(call, end + part.size());
  value.resize(after);
  value.replace(offset, part.size(), part);
  call.notify(1);
}

}  // namespace torc::node::commands

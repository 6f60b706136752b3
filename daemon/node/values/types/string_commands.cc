// The commands on strings.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "daemon/node/values/aborts.h"
#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/string_value.h"
#include "daemon/node/values/types/write_options.h"

namespace torc::node::commands {
namespace {

constexpr const char* kLargeValue = "TOOBIG a value has at most 16 MiB";

// Only the beginning of a longer string is read, which is too long for a number too.
std::string_view text_of_number(StringValue& string) {
  constexpr size_t kNumberBytesMax = 8 << 10;
  return string.view({0, std::min(string.size(), kNumberBytesMax)});
}

// Stores the number in the first key, which keeps its expiry.
void store_number(Call& call, std::string text) {
  call.put(1, {std::move(text), call.key(1).state.expires_at_ms});
}

// A write that answers with the former value needs the right to read, even if there is no such
// value.
void answer_former(Call& call) {
  call.reveal();
  get(call);
}

bool has_string(Call& call, std::string_view expected) {
  StringValue string(call, 1);
  return string.size() == expected.size() && string.view(string.all()) == expected &&
         call.exists(1);
}

void delete_if(Call& call, bool holds) {
  call.reply.integer(holds ? 1 : 0);
  if (!holds || call.is_void()) return;
  call.put(1, {});
  call.notify(1, "del");
}

// Called after the key's expiry is set, which may have deleted the key at once.
void notify_set(Call& call, Key& key, const SetOptions& options) {
  call.notify(key, key.state.value ? "set" : "expired");
  if (!options.expiry.is_never()) call.notify(key, "expire");
}

// Returns true if the condition was met, and the value is set.
bool set_string(Call& call, const SetOptions& options) {
  using enum SetOptions::Condition;
  if (options.condition == kAbsent && call.exists(1)) return false;
  if (options.condition == kPresent && !call.exists(1)) return false;
  if (options.condition == kEqual && !has_string(call, options.expected)) return false;
  if (options.condition == kUnequal && has_string(call, options.expected)) return false;
  Key& key = call.key(1);
  if (key.state.type == ValueType::kCausal) call.fail(kOverwritesCausalKey);
  if (options.value.size() > kValueBytesMax) call.fail(kLargeValue);
  if (call.is_void()) return false;
  call.put(key, {std::string(options.value), key.state.expires_at_ms});
  if (!options.keeps_expiry) set_expiry(key, options.expiry, call.keyspace);
  notify_set(call, key, options);
  return true;
}

// `pairs` are the words of the keys and their values. All keys are set, or none if the condition
// fails for any.
bool set_pairs(Call& call, Range pairs, const SetOptions& options) {
  using enum SetOptions::Condition;
  for (size_t i = pairs.begin; i < pairs.end; i += 2) {
    if (options.condition == (call.exists(i) ? kAbsent : kPresent)) return false;
    if (call.key(i).state.type == ValueType::kCausal) call.fail(kOverwritesCausalKey);
    if (call[i + 1].size() > kValueBytesMax) call.fail(kLargeValue);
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
  if (!call.exists(1)) return call.reply.null();
  StringValue string(call, 1);
  string.show(string.all());
}

void mget(Call& call) {
  call.reply.array(call.size() - 1);
  for (size_t i = 1; i < call.size(); ++i) {
    if (call.exists(i) && shown_type(call.key(i).state.type) == ValueType::kString) {
      StringValue string(call, i);
      call.show(string.view(string.all()));
    } else {
      call.reply.null();
    }
  }
}

void strlen(Call& call) {
  call.show_count(StringValue(call, 1).size());
}

void getrange(Call& call) {
  const int64_t first = call.integer(2);
  const int64_t last = call.integer(3);
  StringValue string(call, 1);
  string.show(byte_range_of(first, last, string.size()));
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
  delete_if(call, has_string(call, call[2]));
}

// Valkey demands a condition, and Redis does not.
void delex(Call& call) {
  if (call.size() == 2) return delete_if(call, call.exists(1));
  if (call.size() != 4) return call.fail_arity();
  if (call.is(2, "IFEQ")) return delete_if(call, has_string(call, call[3]));
  if (!call.is(2, "IFNE")) return call.fail(kSyntaxError);
  delete_if(call, !has_string(call, call[3]) && call.exists(1));
}

void getex(Call& call) {
  const Expiry expiry = getex_expiry(call);
  answer_former(call);
  Key& key = call.key(1);
  if (call.size() == 2 || !key.state.value || call.is_void()) return;
  if (!expiry.is_never() || key.state.expires_at_ms != 0) change_expiry(call, key, expiry);
}

void incr(Call& call) {
  call.reveal();
  const int64_t increment = increment_of(call);
  StringValue string(call, 1);
  const std::optional<int64_t> before = call.exists(1) ? parse_integer(text_of_number(string)) : 0;
  if (!before) return call.fail(kNotAnInteger);
  int64_t sum = 0;
  if (__builtin_add_overflow(*before, increment, &sum)) call.fail(kOverflow);
  if (call.failed()) return;
  call.reply.integer(sum);
  store_number(call, std::to_string(sum));
  call.notify(1, "incrby");
}

void incrbyfloat(Call& call) {
  call.reveal();
  StringValue string(call, 1);
  const auto before = call.exists(1) ? parse_float(text_of_number(string)) : 0.0L;
  const auto increment = parse_float(call[2]);
  if (!before || !increment) return call.fail(kNotAFloat);
  std::optional<std::string> sum = float_text(*before + *increment);
  if (!sum) return call.fail(kNoFiniteSum);
  call.show(*sum);
  call.keyspace.work += call[2].size() / kBytesPerWork;
  store_number(call, *std::move(sum));
  call.notify(1);
}

void append(Call& call) {
  StringValue string(call, 1);
  const Extent part{string.size(), call[2]};
  call.show_count(part.end());
  string.write({&part, 1}, part.end());
  call.notify(1);
}

void setrange(Call& call) {
  const Extent part{setrange_offset(call), call[3]};
  StringValue string(call, 1);
  if (part.bytes.empty()) return call.show_count(string.size());
  call.show_count(std::max(string.size(), part.end()));
  string.write({&part, 1}, part.end());
  call.notify(1);
}

}  // namespace torc::node::commands

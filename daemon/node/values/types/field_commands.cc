// The commands that name fields of a hash behind FIELDS: those on their lifetimes, and HGETDEL.
#include <algorithm>
#include <utility>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/dictionary.h"
#include "daemon/node/values/types/write_options.h"

namespace torc::node::commands {
namespace {

using storage::HashField;

constexpr const char* kWrongFieldCount =
    "ERR numfields should be greater than 0 and match the provided number of fields";
// These numbers are the answers for one field.
constexpr int64_t kNoField = -2;
constexpr int64_t kNoLifetime = -1;
constexpr int64_t kFieldIsRemoved = 2;

// Returns the index of the word FIELDS, behind the options that begin at `first`.
size_t fields_word(Call& call, size_t first) {
  size_t at = first;
  while (at < call.size() && !call.is_option(at, "FIELDS")) ++at;
  if (at == call.size()) call.fail(kWrongFieldCount);
  return at;
}

// Returns the words behind FIELDS, which is word `at`, and checks them against their count.
Elements named_fields(Call& call, size_t at, size_t words_each = 1,
                      const char* error = kWrongFieldCount) {
  if (call.failed()) return {};
  const int64_t count = call.integer(at + 1);
  const size_t words = call.size() - at - 2;
  if (count <= 0 || words % words_each != 0 || static_cast<size_t>(count) != words / words_each)
    call.fail(error);
  return call.failed() ? Elements() : words_from(call, at + 2);
}

// Gives a field this expiry. A time that has passed removes the field, and then it returns false.
bool give_expiry(Call& call, Dictionary& hash, std::string_view name, std::string_view value,
                 const Expiry& expiry) {
  Keyspace& keyspace = call.keyspace;
  keyspace.has_read_time |= expiry.at_ms.has_value();
  keyspace.has_begun_lifetime |= expiry.in_ms.value_or(0) > 0;
  const uint64_t time = expiry.time_in(keyspace);
  const bool lives = time == 0 || (time > std::max<uint64_t>(keyspace.now_ms, 1) &&
                                   !hash.lifetimes().has_ended(time));
  hash.set_field(name, lives ? std::optional(HashField{value, time}) : std::nullopt);
  return lives;
}

// A null `event` means that no field was changed.
void store_and_notify(Call& call, Dictionary& hash, const char* event) {
  hash.store_fields();
  if (event != nullptr) call.notify(1, event);
}

}  // namespace

void hexpire(Call& call) {
  const size_t at = fields_word(call, 3);
  ExpireOptions options = expire_conditions(call, at);
  const Elements names = named_fields(call, at);
  options.expiry = expiry_in_word(call, 2, call[0], 0);
  Dictionary hash(call, 1, ValueType::kHash);
  const uint64_t time = options.expiry.time_in(call.keyspace);
  const char* event = nullptr;
  call.reply.array(names.size());
  for (const std::string_view name : names) {
    const std::optional<HashField> field = hash.field(name);
    if (!field || !options.allows(field->expiry_ms, time)) {
      call.reply.integer(field ? 0 : kNoField);
    } else {
      const bool lives = give_expiry(call, hash, name, field->value, options.expiry);
      call.reply.integer(lives ? 1 : kFieldIsRemoved);
      event = lives ? "hexpire" : "hexpired";
    }
  }
  store_and_notify(call, hash, event);
}

// As in Valkey, this function and httl() accept any word in the place of FIELDS.
void hpersist(Call& call) {
  const Elements names = named_fields(call, 2);
  Dictionary hash(call, 1, ValueType::kHash);
  const char* event = nullptr;
  call.reply.array(names.size());
  for (const std::string_view name : names) {
    const std::optional<HashField> field = hash.field(name);
    call.reply.integer(!field ? kNoField : field->expiry_ms == 0 ? kNoLifetime : 1);
    if (!field || field->expiry_ms == 0) continue;
    hash.set_field(name, HashField{field->value});
    event = "hpersist";
  }
  store_and_notify(call, hash, event);
}

void httl(Call& call) {
  const Elements names = named_fields(call, 2, 1, kSyntaxError);
  const bool is_relative = call.is(0, "HTTL") || call.is(0, "HPTTL");
  const bool is_in_seconds = call.is(0, "HTTL") || call.is(0, "HEXPIRETIME");
  Dictionary hash(call, 1, ValueType::kHash);
  call.reply.array(names.size());
  for (const std::string_view name : names) {
    const std::optional<HashField> field = hash.field(name);
    if (!field || field->expiry_ms == 0) {
      call.reply.integer(field ? kNoLifetime : kNoField);
      continue;
    }
    const uint64_t from_ms = is_relative ? call.now_ms() : 0;
    const uint64_t ms = field->expiry_ms - std::min(field->expiry_ms, from_ms);
    call.show_count(is_in_seconds ? (ms + 500) / 1000 : ms);
  }
}

void hsetex(Call& call) {
  using enum SetOptions::Condition;
  const size_t at = fields_word(call, 2);
  const FieldOptions options = field_options(call, at);
  const Elements pairs = named_fields(call, at, 2);
  Dictionary hash(call, 1, ValueType::kHash);
  if (options.of_key == (hash.size() > 0 ? kAbsent : kPresent)) return call.reply.integer(0);
  const Expiry expiry = options.expiry(call);
  bool is_met = true;
  for (size_t i = 0; i < pairs.size() && options.of_fields != kAlways; i += 2)
    is_met &= options.of_fields == (hash.field(pairs[i]) ? kPresent : kAbsent);
  call.reply.integer(is_met ? 1 : 0);
  if (!is_met) return;
  if (expiry.is_never()) {
    hash.put(pairs, options.unit == "KEEPTTL");
    return call.notify(1, "hset");
  }
  bool lives = true;
  for (size_t i = 0; i < pairs.size(); i += 2)
    lives = give_expiry(call, hash, pairs[i], pairs[i + 1], expiry);
  // These events are notified as if the hash existed, even if it is gone in the end.
  if (call.notifies()) {
    Key& key = call.key(1);
    if (!std::exchange(key.was_there, true)) call.keyspace.notified.add(key.name, "new");
    for (const char* const event : {"hset", "hexpire"}) call.keyspace.notified.add(key.name, event);
  }
  store_and_notify(call, hash, lives ? nullptr : "hexpired");
}

void hgetex(Call& call) {
  call.reveal();
  const size_t at = fields_word(call, 2);
  const FieldOptions options = field_options(call, at);
  const Elements names = named_fields(call, at);
  Dictionary hash(call, 1, ValueType::kHash);
  const Expiry expiry = options.expiry(call);
  const char* event = nullptr;
  call.reply.array(names.size());
  for (const std::string_view name : names) {
    const std::optional<HashField> field = hash.field(name);
    field ? call.show(field->value) : call.reply.null();
    if (!field || options.unit.empty() || (field->expiry_ms == 0 && expiry.is_never())) continue;
    const bool lives = give_expiry(call, hash, name, field->value, expiry);
    event = expiry.is_never() ? "hpersist" : lives ? "hexpire" : "hexpired";
  }
  store_and_notify(call, hash, event);
}

void hgetdel(Call& call) {
  call.reveal();
  if (!call.is(2, "FIELDS")) return call.fail(kSyntaxError);
  const Elements names = named_fields(call, 2);
  Dictionary hash(call, 1, ValueType::kHash);
  const char* event = nullptr;
  call.reply.array(names.size());
  for (const std::string_view name : names) {
    const std::optional<HashField> field = hash.field(name);
    field ? call.show(field->value) : call.reply.null();
    if (field) event = "hdel";
    hash.set_field(name, std::nullopt);
  }
  store_and_notify(call, hash, event);
}

}  // namespace torc::node::commands

// The commands on hashes.
#include <cmath>
#include <string>
#include <vector>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/helpers.h"

namespace torc::node::commands {
namespace {

constexpr ValueType kHash = ValueType::kHash;

// The fields of the key in word 1, each followed by its value.
struct Hash {
  explicit Hash(Call& call) : elements(call.elements(1, kHash)) {}

  // Null if there is no such field.
  std::string_view* find(std::string_view field) {
    const std::optional<size_t> at = index.find(field);
    return at ? &elements[*at + 1] : nullptr;
  }
  // Adds the field if it is new.
  std::string_view& value_of(std::string_view field, std::string_view if_new) {
    if (std::string_view* const value = find(field)) return *value;
    elements.push_back(field);
    return elements.emplace_back(if_new);
  }

  Elements elements;
  NameIndex index{elements, 2};
};

}  // namespace

void hset(Call& call) {
  if (call.size() % 2 != 0) return call.fail_arity();
  Hash hash(call);
  if (call.is(0, "HSETNX") && hash.find(call[2]) != nullptr) return call.reply.integer(0);
  const size_t before = hash.elements.size();
  for (size_t i = 2; i < call.size(); i += 2) hash.value_of(call[i], {}) = call[i + 1];
  call.is(0, "HMSET") ? call.reply.simple("OK")
                      : call.show_count((hash.elements.size() - before) / 2);
  call.store(1, kHash, hash.elements);
}

void hget(Call& call) {
  Hash hash(call);
  if (call.is(0, "HMGET")) call.reply.array(call.size() - 2);
  for (size_t i = 2; i < call.size(); ++i) {
    const std::string_view* const value = hash.find(call[i]);
    value != nullptr ? call.show(*value) : call.reply.null();
  }
}

void hgetall(Call& call) {
  const Elements elements = call.elements(1, kHash);
  const bool wants_both = call.is(0, "HGETALL");
  wants_both ? call.reply.map(elements.size() / 2) : call.reply.array(elements.size() / 2);
  for (size_t i = call.is(0, "HVALS") ? 1 : 0; i < elements.size(); i += wants_both ? 1 : 2)
    call.show(elements[i]);
}

void hdel(Call& call) {
  Hash hash(call);
  std::vector<bool> is_removed(hash.elements.size() / 2);
  for (size_t i = 2; i < call.size(); ++i) {
    if (const auto at = hash.index.find(call[i])) is_removed[*at / 2] = true;
  }
  Elements kept;
  for (size_t i = 0; i < hash.elements.size(); ++i) {
    if (!is_removed[i / 2]) kept.push_back(hash.elements[i]);
  }
  call.show_count((hash.elements.size() - kept.size()) / 2);
  if (kept.size() < hash.elements.size()) call.store(1, kHash, kept);
}

void hexists(Call& call) {
  call.reply.integer(Hash(call).find(call[2]) != nullptr ? 1 : 0);
}

void hlen(Call& call) {
  call.show_count(call.count(1, kHash) / 2);
}

void hstrlen(Call& call) {
  Hash hash(call);
  const std::string_view* const value = hash.find(call[2]);
  call.show_count(value != nullptr ? value->size() : 0);
}

void hincrby(Call& call) {
  call.reveal();
  const int64_t number = call.integer(3);
  Hash hash(call);
  std::string_view& value = hash.value_of(call[2], "0");
  const std::optional<int64_t> before = parse_integer(value);
  if (!before) return call.fail("ERR hash value is not an integer");
  int64_t sum = 0;
  if (__builtin_add_overflow(*before, number, &sum)) return call.fail(kOverflow);
  const std::string text = std::to_string(sum);
  value = text;
  call.reply.integer(sum);
  call.store(1, kHash, hash.elements);
}

void hincrbyfloat(Call& call) {
  call.reveal();
  const auto number = parse_float(call[3]);
  if (!number) return call.fail(kNotAFloat);
  if (std::isinf(*number)) return call.fail("ERR value is NaN or Infinity");
  Hash hash(call);
  std::string_view& value = hash.value_of(call[2], "0");
  const auto before = parse_float(value);
  if (!before) return call.fail("ERR hash value is not a float");
  const auto text = float_text(*before + *number);
  if (!text) return call.fail(kNoFiniteSum);
  value = *text;
  call.show(value);
  call.store(1, kHash, hash.elements);
}

void hrandfield(Call& call) {
  const PickOptions options = PickOptions::of(call, "WITHVALUES");
  const Elements elements = call.elements(1, kHash);
  const auto picked = pick_at_random(call, options.count.value_or(-1), elements.size() / 2);
  if (options.count) begin_pairs(call, picked.size(), options.with_values);
  if (!options.count && picked.empty()) call.reply.null();
  for (const size_t field : picked) {
    begin_pair(call, options.with_values);
    call.show(elements[2 * field]);
    if (options.with_values) call.show(elements[2 * field + 1]);
  }
}

void hscan(Call& call) {
  const ScanOptions options = ScanOptions::of(call, kHash);
  const Elements elements = call.elements(1, kHash);
  Elements found;
  for (size_t i = 0; i < elements.size(); i += 2) {
    if (options.wants(call, elements[i])) found.insert(found.end(), {elements[i], elements[i + 1]});
  }
  answer_scan(call, found);
}

}  // namespace torc::node::commands

// The commands on hashes.
#include <cmath>
#include <string>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/dictionary.h"

namespace torc::node::commands {
namespace {

constexpr ValueType kHash = ValueType::kHash;

}  // namespace

void hset(Call& call) {
  if (call.size() % 2 != 0) return call.fail_arity();
  Dictionary hash(call, 1, kHash);
  if (call.is(0, "HSETNX") && hash.find(call[2])) return call.reply.integer(0);
  const size_t added = hash.put(words_from(call, 2));
  call.is(0, "HMSET") ? call.reply.simple("OK") : call.show_count(added);
  call.notify(1, "hset");
}

void hget(Call& call) {
  Dictionary hash(call, 1, kHash);
  if (call.is(0, "HMGET")) call.reply.array(call.size() - 2);
  for (size_t i = 2; i < call.size(); ++i) {
    const std::optional<std::string_view> value = hash.find(call[i]);
    value ? call.show(*value) : call.reply.null();
  }
}

void hgetall(Call& call) {
  Dictionary hash(call, 1, kHash);
  const bool wants_fields = !call.is(0, "HVALS");
  const bool wants_values = !call.is(0, "HKEYS");
  hash.expect_reply(hash.all(), wants_fields && wants_values);
  wants_fields&& wants_values ? call.reply.map(hash.size()) : call.reply.array(hash.size());
  hash.for_each([&](std::string_view field, std::string_view value) {
    if (wants_fields) call.show(field);
    if (wants_values) call.show(value);
  });
}

void hdel(Call& call) {
  const size_t removed = Dictionary(call, 1, kHash).remove(words_from(call, 2));
  call.show_count(removed);
  if (removed > 0) call.notify(1);
}

void hexists(Call& call) {
  call.reply.integer(Dictionary(call, 1, kHash).find(call[2]) ? 1 : 0);
}

void hlen(Call& call) {
  call.show_count(StoredCollection(call, 1, kHash).size());
}

void hstrlen(Call& call) {
  call.show_count(Dictionary(call, 1, kHash).find(call[2]).value_or("").size());
}

void hincrby(Call& call) {
  call.reveal();
  const int64_t number = call.integer(3);
  Dictionary hash(call, 1, kHash);
  const std::optional<int64_t> before = parse_integer(hash.find(call[2]).value_or("0"));
  if (!before) return call.fail("ERR hash value is not an integer");
  int64_t sum = 0;
  if (__builtin_add_overflow(*before, number, &sum)) return call.fail(kOverflow);
  call.reply.integer(sum);
  hash.put({call[2], std::to_string(sum)}, true);
  call.notify(1);
}

void hincrbyfloat(Call& call) {
  call.reveal();
  const auto number = parse_float(call[3]);
  if (!number) return call.fail(kNotAFloat);
  if (std::isinf(*number)) return call.fail("ERR value is NaN or Infinity");
  Dictionary hash(call, 1, kHash);
  const auto before = parse_float(hash.find(call[2]).value_or("0"));
  if (!before) return call.fail("ERR hash value is not a float");
  const auto text = float_text(*before + *number);
  if (!text) return call.fail(kNoFiniteSum);
  call.show(*text);
  hash.put({call[2], *text}, true);
  call.notify(1);
}

void hrandfield(Call& call) {
  const PickOptions options = PickOptions::of(call, "WITHVALUES");
  Dictionary hash(call, 1, kHash);
  const Elements picked =
      hash.elements_at(pick_at_random(call, options.count.value_or(-1), hash.size()));
  if (options.count) begin_pairs(call, picked.size() / 2, options.with_values);
  if (!options.count && picked.empty()) call.reply.null();
  for (size_t i = 0; i < picked.size(); i += 2) {
    begin_pair(call, options.with_values);
    call.show(picked[i]);
    if (options.with_values) call.show(picked[i + 1]);
  }
}

void hscan(Call& call) {
  const ScanOptions options = ScanOptions::of(call, kHash);
  Dictionary(call, 1, kHash).scan(options);
}

}  // namespace torc::node::commands

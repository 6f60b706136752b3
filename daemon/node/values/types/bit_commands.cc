// The commands on the bits of a string. Bit 0 is the highest of the first byte.
#include <algorithm>
#include <bit>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/types/bit_field.h"
#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/helpers.h"

namespace torc::node::commands {
namespace {

constexpr const char* kBadOffset = "ERR bit offset is not an integer or out of range";
constexpr const char* kBadBit = "ERR bit is not an integer or out of range";
constexpr const char* kBadFieldType =
    "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 "
    "is.";

// If `bits` is given, "#2" is the place of the third field of so many.
size_t bit_offset(Call& call, size_t i, std::optional<size_t> bits = {}) {
  const bool counts_fields = bits && call[i].starts_with('#');
  const std::optional<int64_t> number = parse_integer(call[i].substr(counts_fields ? 1 : 0));
  const size_t offset = static_cast<size_t>(number.value_or(0)) * (counts_fields ? *bits : 1);
  if (!number || offset > UINT32_MAX) call.fail(kBadOffset);
  return call.failed() ? 0 : offset;
}

// The string of the first key, filled with zeros up to so many bytes. Null after an error.
std::string* string_to_change(Call& call, size_t bytes_min) {
  const size_t before = call.value(1, ValueType::kString).size();
  const size_t bytes = std::max(before, bytes_min);
  if (bytes > kValueBytesMax || bytes - before > call.keyspace.zeros_left)
    call.fail("TOOBIG value of " + std::to_string(bytes) + " bytes, at most " +
              std::to_string(kValueBytesMax));
  call.reveal();
  if (call.failed()) return nullptr;
  call.keyspace.zeros_left -= bytes - before;
  Key& key = call.key(1);
  std::string& value = key.state.value ? *key.state.value : key.state.value.emplace();
  value.resize(bytes);
  return &value;
}

struct FieldOperation {
  enum class Verb : uint8_t { kGet, kSet, kAdd };

  Verb verb = Verb::kGet;
  BitField field{};
  int64_t number = 0;
  Overflow overflow = Overflow::kWrap;
};

// From two words, such as "u8" and "#2".
BitField field_at(Call& call, size_t i) {
  const bool is_signed = call[i].starts_with('i');
  const int64_t bits =
      is_signed || call[i].starts_with('u') ? parse_integer(call[i].substr(1)).value_or(0) : 0;
  if (bits < 1 || bits > (is_signed ? 64 : 63)) {
    call.fail(kBadFieldType);
    return {};
  }
  const auto width = static_cast<size_t>(bits);
  return {bit_offset(call, i + 1, width), width, is_signed};
}

Overflow overflow_at(Call& call, size_t i) {
  if (call.is(i, "SAT")) return Overflow::kSaturate;
  if (call.is(i, "FAIL")) return Overflow::kFail;
  if (!call.is(i, "WRAP")) call.fail("ERR Invalid OVERFLOW type specified");
  return Overflow::kWrap;
}

std::vector<FieldOperation> field_operations(Call& call) {
  using Verb = FieldOperation::Verb;
  std::vector<FieldOperation> operations;
  Overflow overflow = Overflow::kWrap;
  for (size_t i = 2; i < call.size() && !call.failed();) {
    if (call.is_option(i, "OVERFLOW")) {
      overflow = overflow_at(call, i + 1);
      i += 2;
    } else if (call.is(i, "GET") && i + 2 < call.size()) {
      operations.push_back({Verb::kGet, field_at(call, i + 1)});
      i += 3;
    } else if ((call.is(i, "SET") || call.is(i, "INCRBY")) && i + 3 < call.size()) {
      operations.push_back({call.is(i, "SET") ? Verb::kSet : Verb::kAdd, field_at(call, i + 1),
                            call.integer(i + 3), overflow});
      i += 4;
    } else {
      call.fail(kSyntaxError);
    }
  }
  return operations;
}

// Answers it, too. `value` is that of the first key.
void run_field_operation(Call& call, const FieldOperation& operation, std::string& value,
                         bool& has_changed) {
  const auto& [verb, field, number, overflow] = operation;
  const int64_t before = field.read(value);
  if (verb == FieldOperation::Verb::kGet) return call.reply.integer(before);
  const bool adds = verb == FieldOperation::Verb::kAdd;
  const auto after = adds ? field.add(before, number, overflow) : field.fit(number, overflow);
  if (!after) return call.reply.null();
  call.reply.integer(adds ? *after : before);
  field.write(value, *after);
  has_changed |= *after != before;
}

// `bytes`: up to the last field that is written.
void change_fields(Call& call, std::span<const FieldOperation> operations, size_t bytes) {
  bool has_changed = bytes > call.value(1, ValueType::kString).size();
  std::string* const value = string_to_change(call, bytes);
  if (value == nullptr) return;
  for (const FieldOperation& operation : operations)
    run_field_operation(call, operation, *value, has_changed);
  call.key(1).is_written |= has_changed;
  if (has_changed) call.notify(1, "setbit");
}

// Zeros follow the source. REQUIRES: it is no longer than the result.
template <typename Operator>
void combine_bits(std::string& result, std::string_view source, Operator combine) {
  const auto rest = std::ranges::transform(result, source, result.begin(), combine).out;
  std::transform(rest, result.end(), rest, [combine](char byte) { return combine(byte, 0); });
}

// The bits of byte number `byte` that are in the range and equal to `bit`.
uint8_t bits_in(std::string_view value, size_t byte, Range bits, bool bit) {
  unsigned found = static_cast<uint8_t>(bit ? value[byte] : ~value[byte]);
  if (byte == bits.begin / 8) found &= 0xffu >> bits.begin % 8;
  if (byte == bits.end / 8) found &= ~(0xffu >> bits.end % 8);
  return static_cast<uint8_t>(found);
}

// How many bits the indexes count, by the word BYTE or BIT.
size_t unit_at(Call& call, size_t i) {
  if (i < call.size() && !call.is(i, "BIT") && !call.is(i, "BYTE")) call.fail(kSyntaxError);
  return call.is(i, "BIT") ? 1 : 8;
}

}  // namespace

void getbit(Call& call) {
  const BitField field{bit_offset(call, 2)};
  call.reply.integer(field.read(call.value(1, ValueType::kString)));
}

void setbit(Call& call) {
  const BitField field{bit_offset(call, 2)};
  const int64_t bit = call.integer(3, kBadBit);
  if (bit != 0 && bit != 1) call.fail(kBadBit);
  const FieldOperation operation{FieldOperation::Verb::kSet, field, bit};
  change_fields(call, {&operation, 1}, field.bytes());
}

void bitfield(Call& call) {
  constexpr size_t kAnswerBytesMax = 23;  // of one operation
  const std::vector<FieldOperation> operations = field_operations(call);
  size_t bytes = 0;  // up to the last field that is written
  for (const FieldOperation& operation : operations) {
    if (operation.verb != FieldOperation::Verb::kGet)
      bytes = std::max(bytes, operation.field.bytes());
    call.keyspace.work += operation.field.bits;
  }
  if (bytes > 0 && call.is(0, "BITFIELD_RO"))
    call.fail("ERR BITFIELD_RO only supports the GET subcommand");
  if (operations.size() * kAnswerBytesMax > call.keyspace.room) call.fail(kTooMuch);
  call.reply.array(operations.size());
  if (bytes == 0) {
    const std::string_view value = call.value(1, ValueType::kString);
    call.reveal();
    for (const FieldOperation& operation : operations)
      call.reply.integer(operation.field.read(value));
  } else {
    change_fields(call, operations, bytes);
  }
}

void bitop(Call& call) {
  constexpr size_t kFirstSource = 3;
  const bool negates = call.is(1, "NOT");
  if (!negates && !call.is(1, "AND") && !call.is(1, "OR") && !call.is(1, "XOR"))
    call.fail(kSyntaxError);
  if (negates && call.size() > kFirstSource + 1)
    call.fail("ERR BITOP NOT must be called with a single source key.");
  size_t bytes = 0;
  for (size_t i = kFirstSource; i < call.size(); ++i)
    bytes = std::max(bytes, call.value(i, ValueType::kString).size());
  const uint64_t work = (call.size() - kFirstSource) * bytes / 4;
  if (work > kAllWorkMax) call.fail(kTooMuchWork);
  if (call.failed()) return;
  call.keyspace.work += work;

  std::string result(bytes, negates || call.is(1, "AND") ? '\xff' : '\0');
  for (size_t i = kFirstSource; i < call.size(); ++i) {
    const std::string_view source = call.value(i, ValueType::kString);
    if (call.is(1, "AND")) {
      combine_bits(result, source, std::bit_and<char>());
    } else if (call.is(1, "OR")) {
      combine_bits(result, source, std::bit_or<char>());
    } else {
      combine_bits(result, source, std::bit_xor<char>());
    }
  }
  call.show_count(bytes);
  call.put(2, bytes > 0 ? AtomicState{std::move(result)} : AtomicState());
  call.notify_stored(2, "set");
}

void bitcount(Call& call) {
  if (call.size() > 5) return call.fail(kSyntaxError);
  const int64_t first = call.size() > 2 ? call.integer(2) : 0;
  const size_t unit = unit_at(call, 4);
  const int64_t last = call.size() > 3 ? call.integer(3) : -1;
  const std::string_view value = call.value(1, ValueType::kString);
  const Range units = byte_range_of(first, last, 8 * value.size() / unit);
  const Range bits{units.begin * unit, units.end * unit};
  size_t count = 0;
  for (size_t byte = bits.begin / 8; 8 * byte < bits.end; ++byte)
    count += std::popcount(bits_in(value, byte, bits, true));
  call.keyspace.work += bits.size() / 8;
  call.show_count(count);
}

void bitpos(Call& call) {
  const int64_t bit = call.integer(2);
  if (bit != 0 && bit != 1) call.fail("ERR The bit argument must be 1 or 0.");
  if (call.size() > 6) return call.fail(kSyntaxError);
  const int64_t first = call.size() > 3 ? call.integer(3) : 0;
  const size_t unit = unit_at(call, 5);
  const int64_t last = call.size() > 4 ? call.integer(4) : -1;
  const std::string_view value = call.value(1, ValueType::kString);
  if (!call.exists(1)) return call.reply.integer(-bit);
  const size_t size = 8 * value.size() / unit;
  const Range units = range_of(first, last < -static_cast<int64_t>(size) ? 0 : last, size);
  const Range bits{units.begin * unit, units.end * unit};
  call.keyspace.work += bits.size() / 8;
  for (size_t byte = bits.begin / 8; 8 * byte < bits.end; ++byte) {
    if (const uint8_t found = bits_in(value, byte, bits, bit == 1); found != 0)
      return call.show_count(8 * byte + std::countl_zero(found));
  }
  // Without an end, zeros follow the value.
  const bool finds_padding = bit == 0 && call.size() <= 4 && bits.size() > 0;
  finds_padding ? call.show_count(bits.end) : call.reply.integer(-1);
}

}  // namespace torc::node::commands

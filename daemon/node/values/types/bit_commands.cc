// The commands on the bits of a string. Bit 0 is the highest bit of the first byte.
#include <algorithm>
#include <bit>
#include <cstring>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/types/bit_field.h"
#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/string_value.h"

namespace torc::node::commands {
namespace {

constexpr const char* kBadOffset = "ERR bit offset is not an integer or out of range";
constexpr const char* kBadBit = "ERR bit is not an integer or out of range";
constexpr const char* kBadFieldType =
    "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 "
    "is.";

// Returns the bit offset in word `i`. If `bits` is given, "#2" means the third field of that width.
size_t bit_offset(Call& call, size_t i, std::optional<size_t> bits = {}) {
  const bool counts_fields = bits && call[i].starts_with('#');
  const std::optional<int64_t> number = parse_integer(call[i].substr(counts_fields ? 1 : 0));
  const size_t offset = static_cast<size_t>(number.value_or(0)) * (counts_fields ? *bits : 1);
  if (!number || offset > UINT32_MAX) call.fail(kBadOffset);
  return call.failed() ? 0 : offset;
}

struct FieldOperation {
  enum class Verb : uint8_t { kGet, kSet, kAdd };

  Verb verb = Verb::kGet;
  BitField field{};
  int64_t number = 0;
  Overflow overflow = Overflow::kWrap;
};

// Returns the field that two words describe, such as "u8" and "#2".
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

// FieldEditor has the bit fields of the first key's string, as the operations of one command leave
// them.
class FieldEditor {
 public:
  explicit FieldEditor(Call& call) : call_(call), string_(call, 1) { call.reveal(); }

  // Runs the operation, and adds its answer to the reply.
  void run(const FieldOperation& operation) {
    const auto& [verb, placed, number, overflow] = operation;
    const size_t first = placed.offset / 8;
    const BitField field{placed.offset % 8, placed.bits, placed.is_signed};
    std::string bytes = string_.read({first, placed.bytes()});
    for (auto at = changed_.lower_bound(first); at != changed_.end() && at->first < placed.bytes();
         ++at) {
      bytes[at->first - first] = at->second;
    }
    const int64_t before = field.read(bytes);
    if (verb == FieldOperation::Verb::kGet) return call_.reply.integer(before);
    size_min_ = std::max(size_min_, placed.bytes());
    const bool adds = verb == FieldOperation::Verb::kAdd;
    const auto after = adds ? field.add(before, number, overflow) : field.fit(number, overflow);
    if (!after) return call_.reply.null();
    call_.reply.integer(adds ? *after : before);
    if (*after == before) return;
    field.write(bytes, *after);
    for (size_t i = 0; i < bytes.size(); ++i) changed_[first + i] = bytes[i];
  }

  // Stores the changes. The editor must not be used afterwards.
  void store() {
    if (size_min_ == 0 || (size_min_ <= string_.size() && changed_.empty())) return;
    std::vector<Extent> parts;
    parts.reserve(changed_.size());
    for (const auto& [offset, byte] : changed_) parts.push_back({offset, {&byte, 1}});
    string_.write(parts, size_min_);
    call_.notify(1, "setbit");
  }

 private:
  Call& call_;
  StringValue string_;
  std::map<size_t, char> changed_;  // The changed bytes are keyed by offset.
  size_t size_min_ = 0;             // The string must reach the last field that was to be written.
};

// Returns the range of the bytes that contain these bits.
Range bytes_of_bits(Range bits) {
  return {bits.begin / 8, (bits.end + 7) / 8};
}

// Returns the byte at this offset, with its bits outside the range cleared.
uint8_t bits_in(char byte, size_t offset, Range bits) {
  unsigned found = static_cast<uint8_t>(byte);
  if (offset == bits.begin / 8) found &= 0xffu >> bits.begin % 8;
  if (offset == bits.end / 8) found &= ~(0xffu >> bits.end % 8);
  return static_cast<uint8_t>(found);
}

// REQUIRES: the extent is not empty, and lies within bytes_of_bits(bits).
size_t count_ones(Extent extent, Range bits) {
  const auto& [offset, bytes] = extent;
  const size_t last = bytes.size() - 1;
  size_t count = std::popcount(bits_in(bytes.front(), offset, bits));
  size_t at = 1;
  for (uint64_t word = 0; at + sizeof word <= last; at += sizeof word) {
    std::memcpy(&word, bytes.data() + at, sizeof word);
    count += std::popcount(word);
  }
  for (; at <= last; ++at) count += std::popcount(bits_in(bytes[at], offset + at, bits));
  return count;
}

// The search reads ever larger parts, so it reads few pages beyond its answer.
std::optional<size_t> find_bit(Call& call, StringValue& string, Range bits, bool bit) {
  constexpr size_t kFirstPartBytes = 4096;
  static constexpr char kZero = 0;
  const Range bytes = bytes_of_bits(bits);
  std::optional<size_t> found;
  const auto look = [&](Extent extent) {
    for (size_t at = extent.offset; at < extent.end() && !found; ++at, ++call.keyspace.work) {
      const char byte = extent.bytes[at - extent.offset];
      if (const uint8_t equal = bits_in(bit ? byte : static_cast<char>(~byte), at, bits);
          equal != 0)
        found = 8 * at + std::countl_zero(equal);
    }
  };
  size_t next = bytes.begin;
  const auto pass_zeros = [&](size_t end) {
    if (next < end) look({next, {&kZero, 1}});
    next = end;
  };
  for (size_t part = kFirstPartBytes; next < bytes.end && !found && !call.is_void(); part *= 4) {
    const size_t end = std::min(next + part, bytes.end);
    string.visit({next, end}, [&](Extent stored) {
      pass_zeros(stored.offset);
      look(stored);
      next = stored.end();
    });
    pass_zeros(end);
  }
  return found;
}

// Returns how many bits one index counts, according to the word BYTE or BIT.
size_t unit_at(Call& call, size_t i) {
  if (i < call.size() && !call.is(i, "BIT") && !call.is(i, "BYTE")) call.fail(kSyntaxError);
  return call.is(i, "BIT") ? 1 : 8;
}

}  // namespace

void getbit(Call& call) {
  const size_t offset = bit_offset(call, 2);
  const std::string byte = StringValue(call, 1).read({offset / 8, offset / 8 + 1});
  call.reply.integer(BitField{offset % 8}.read(byte));
}

void setbit(Call& call) {
  const BitField field{bit_offset(call, 2)};
  const int64_t bit = call.integer(3, kBadBit);
  if (bit != 0 && bit != 1) call.fail(kBadBit);
  FieldEditor editor(call);
  editor.run({FieldOperation::Verb::kSet, field, bit});
  editor.store();
}

void bitfield(Call& call) {
  constexpr size_t kAnswerBytesMax = 23;  // This bounds the answer to one operation.
  const std::vector<FieldOperation> operations = field_operations(call);
  for (const FieldOperation& operation : operations) {
    if (operation.verb != FieldOperation::Verb::kGet && call.is(0, "BITFIELD_RO"))
      call.fail("ERR BITFIELD_RO only supports the GET subcommand");
    call.keyspace.work += operation.field.bits;
  }
  if (operations.size() * kAnswerBytesMax > call.keyspace.room) call.fail(kTooMuch);
  call.reply.array(operations.size());
  FieldEditor editor(call);
  for (size_t i = 0; i < operations.size() && !call.failed(); ++i) editor.run(operations[i]);
  editor.store();
}

void bitcount(Call& call) {
  if (call.size() > 5) return call.fail(kSyntaxError);
  const int64_t first = call.size() > 2 ? call.integer(2) : 0;
  const size_t unit = unit_at(call, 4);
  const int64_t last = call.size() > 3 ? call.integer(3) : -1;
  StringValue string(call, 1);
  const Range units = byte_range_of(first, last, 8 * string.size() / unit);
  const Range bits{units.begin * unit, units.end * unit};
  size_t count = 0;
  string.visit(bytes_of_bits(bits), [&](Extent stored) {
    count += count_ones(stored, bits);
    call.keyspace.work += stored.bytes.size() / 16;
  });
  call.show_count(count);
}

void bitpos(Call& call) {
  const int64_t bit = call.integer(2);
  if (bit != 0 && bit != 1) call.fail("ERR The bit argument must be 1 or 0.");
  if (call.size() > 6) return call.fail(kSyntaxError);
  const int64_t first = call.size() > 3 ? call.integer(3) : 0;
  const size_t unit = unit_at(call, 5);
  const int64_t last = call.size() > 4 ? call.integer(4) : -1;
  StringValue string(call, 1);
  if (!call.exists(1)) return call.reply.integer(-bit);
  const size_t size = 8 * string.size() / unit;
  const Range units = range_of(first, last < -static_cast<int64_t>(size) ? 0 : last, size);
  const Range bits{units.begin * unit, units.end * unit};
  if (const auto found = find_bit(call, string, bits, bit == 1)) return call.show_count(*found);
  // If the command gives no end, the value counts as followed by zeros.
  const bool finds_padding = bit == 0 && call.size() <= 4 && bits.size() > 0;
  finds_padding ? call.show_count(bits.end) : call.reply.integer(-1);
}

}  // namespace torc::node::commands

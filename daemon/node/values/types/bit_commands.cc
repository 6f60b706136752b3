// The commands on the bits of a string. Bit 0 is the highest of the first byte.
#include <algorithm>
#include <bit>
#include <string>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/helpers.h"

namespace torc::node::commands {
namespace {

constexpr const char* kBadOffset = "ERR bit offset is not an integer or out of range";
constexpr const char* kBadBit = "ERR bit is not an integer or out of range";

size_t bit_offset(Call& call) {
  const size_t offset = call.at_least(2, 0, kBadOffset);
  if (offset > UINT32_MAX) call.fail(kBadOffset);
  return offset;
}

uint8_t mask_of(size_t offset) {
  return static_cast<uint8_t>(0x80 >> offset % 8);
}

bool bit_at(std::string_view value, size_t offset) {
  return offset / 8 < value.size() && (value[offset / 8] & mask_of(offset)) != 0;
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
  const size_t offset = bit_offset(call);
  call.reply.integer(bit_at(call.value(1, ValueType::kString), offset) ? 1 : 0);
}

void setbit(Call& call) {
  const size_t offset = bit_offset(call);
  const size_t bit = call.at_least(3, 0, kBadBit);
  if (bit > 1) call.fail(kBadBit);
  const std::string_view before = call.value(1, ValueType::kString);
  const size_t bytes = std::max(before.size(), offset / 8 + 1);
  if (bytes > kValueBytesMax || bytes - before.size() > call.keyspace.zeros_left)
    call.fail("TOOBIG value of " + std::to_string(bytes) + " bytes, at most " +
              std::to_string(kValueBytesMax));
  call.reveal();
  if (call.failed()) return;
  const bool was_set = bit_at(before, offset);
  call.reply.integer(was_set ? 1 : 0);
  if (was_set == (bit == 1) && bytes == before.size()) return;
  call.keyspace.zeros_left -= bytes - before.size();
  Key& key = call.key(1);
  std::string& value = key.state.value ? *key.state.value : key.state.value.emplace();
  value.resize(bytes);
  char& byte = value[offset / 8];
  byte = static_cast<char>(bit == 1 ? byte | mask_of(offset) : byte & ~mask_of(offset));
  key.is_written = true;
}

void bitcount(Call& call) {
  const std::string_view value = call.value(1, ValueType::kString);
  if (!call.exists(1)) return call.reply.integer(0);
  Range bits{0, 8 * value.size()};
  if (call.size() == 3 || call.size() > 5) return call.fail(kSyntaxError);
  if (call.size() > 3) {
    const int64_t first = call.integer(2);
    const int64_t last = call.integer(3);
    if (last < 0 && first < 0 && first > last) return call.reply.integer(0);
    const size_t unit = unit_at(call, 4);
    const Range units = byte_range_of(first, last, bits.end / unit);
    bits = {units.begin * unit, units.end * unit};
  }
  size_t count = 0;
  for (size_t byte = bits.begin / 8; 8 * byte < bits.end; ++byte)
    count += std::popcount(bits_in(value, byte, bits, true));
  call.keyspace.work += bits.size() / 8;
  call.show_count(count);
}

void bitpos(Call& call) {
  const int64_t bit = call.integer(2);
  if (bit != 0 && bit != 1) call.fail("ERR The bit argument must be 1 or 0.");
  const std::string_view value = call.value(1, ValueType::kString);
  if (!call.exists(1)) return call.reply.integer(-bit);
  if (call.size() > 6) return call.fail(kSyntaxError);
  const int64_t first = call.size() > 3 ? call.integer(3) : 0;
  const size_t unit = unit_at(call, 5);
  const int64_t last = call.size() > 4 ? call.integer(4) : -1;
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

#include "daemon/node/values/types/bit_field.h"

#include <cassert>

namespace torc::node {
namespace {

int64_t highest_of(const BitField& field) {
  return INT64_MAX >> ((field.is_signed ? 64 : 63) - field.bits);
}

int64_t wrapped_into(const BitField& field, uint64_t number) {
  const size_t unused = 64 - field.bits;
  number <<= unused;
  return field.is_signed ? static_cast<int64_t>(number) >> unused
                         : static_cast<int64_t>(number >> unused);
}

// If the number is outside the field's range, `is_above` tells on which side.
std::optional<int64_t> fit_into(const BitField& field, int64_t number, bool has_left, bool is_above,
                                Overflow overflow) {
  const int64_t wrapped = wrapped_into(field, static_cast<uint64_t>(number));
  if (overflow == Overflow::kWrap || (!has_left && wrapped == number)) return wrapped;
  if (overflow == Overflow::kFail) return std::nullopt;
  if (is_above) return highest_of(field);
  return field.is_signed ? -highest_of(field) - 1 : 0;
}

}  // namespace

int64_t BitField::read(std::string_view value) const {
  uint64_t number = 0;
  for (size_t bit = offset; bit < offset + bits; ++bit) {
    const bool is_set = bit / 8 < value.size() && (value[bit / 8] & 0x80 >> bit % 8) != 0;
    number = number << 1 | (is_set ? 1 : 0);
  }
  return wrapped_into(*this, number);
}

void BitField::write(std::string& value, int64_t number) const {
  assert(value.size() >= bytes());
  for (size_t bit = offset + bits; bit-- > offset; number >>= 1) {
    const int mask = 0x80 >> bit % 8;
    char& byte = value[bit / 8];
    byte = static_cast<char>((number & 1) != 0 ? byte | mask : byte & ~mask);
  }
}

std::optional<int64_t> BitField::fit(int64_t number, Overflow overflow) const {
  // Redis takes a negative number as too large for an unsigned field. It does so for a signed field
  // too, if the distance from the field's highest value overflows 64 bits.
  const bool is_above = !is_signed || number > 0 || number < highest_of(*this) - INT64_MAX;
  return fit_into(*this, number, false, is_above, overflow);
}

std::optional<int64_t> BitField::add(int64_t number, int64_t increment, Overflow overflow) const {
  int64_t sum = 0;
  const bool has_left = __builtin_add_overflow(number, increment, &sum);
  return fit_into(*this, sum, has_left, increment > 0, overflow);
}

}  // namespace torc::node

// BitField: an integer of 1 to 64 bits at any offset in a string, with its highest bit first. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace torc::node {

enum class Overflow : uint8_t { kWrap, kSaturate, kFail };

struct BitField {
  size_t offset = 0;  // Bit 0 is the highest bit of the first byte.
  size_t bits = 1;    // An unsigned field has at most 63 bits.
  bool is_signed = false;

  // Returns the length of the shortest string that contains the field.
  size_t bytes() const { return (offset + bits + 7) / 8; }
  // Bits beyond the end of the string read as zeros.
  int64_t read(std::string_view value) const;
  // REQUIRES: the string contains the whole field.
  void write(std::string& value, int64_t number) const;

  // fit() returns the field's value after it is set to a number, and add() its value after an
  // addition. Both return nullopt at an overflow with Overflow::kFail.
  std::optional<int64_t> fit(int64_t number, Overflow overflow) const;
  std::optional<int64_t> add(int64_t number, int64_t increment, Overflow overflow) const;
};

}  // namespace torc::node

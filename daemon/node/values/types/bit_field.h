// BitField: an integer of 1 to 64 bits at any place in a string, with its highest bit first. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace torc::node {

enum class Overflow : uint8_t { kWrap, kSaturate, kFail };

struct BitField {
  size_t offset = 0;  // bit 0 is the highest of the first byte
  size_t bits = 1;    // at most 63 without a sign
  bool is_signed = false;

  // Of the shortest string that holds it.
  size_t bytes() const { return (offset + bits + 7) / 8; }
  // Zeros follow the string.
  int64_t read(std::string_view value) const;
  // REQUIRES: the string holds it.
  void write(std::string& value, int64_t number) const;

  // What the field holds after it is set to a number, and after an addition. Nullopt: it fails.
  std::optional<int64_t> fit(int64_t number, Overflow overflow) const;
  std::optional<int64_t> add(int64_t number, int64_t increment, Overflow overflow) const;
};

}  // namespace torc::node

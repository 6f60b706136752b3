// Numbers as Protobuf's varints, and pieces: bytes behind their length as a varint. Most numbers
// take one byte, which needs no call into the library. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace torc::storage {

// For append_varint() and take_varint().
void append_long_varint(std::string& out, uint64_t number);
// The bytes that it has; 0 if `bytes` begins with none.
size_t read_long_varint(std::string_view bytes, uint64_t& number);

inline void append_varint(std::string& out, uint64_t number) {
  number < 0x80 ? out.push_back(static_cast<char>(number)) : append_long_varint(out, number);
}

inline void append_piece(std::string& out, std::string_view piece) {
  append_varint(out, piece.size());
  out.append(piece);
}

// These take it off the front of `bytes`. Nullopt: it is malformed, or cut off.
inline std::optional<uint64_t> take_varint(std::string_view& bytes) {
  if (bytes.empty()) return std::nullopt;
  if (const auto first = static_cast<uint8_t>(bytes.front()); first < 0x80) {
    bytes.remove_prefix(1);
    return first;
  }
  uint64_t number = 0;
  const size_t size = read_long_varint(bytes, number);
  bytes.remove_prefix(size);
  return size > 0 ? std::optional(number) : std::nullopt;
}

inline std::optional<std::string_view> take_piece(std::string_view& bytes) {
  const auto length = take_varint(bytes);
  if (!length || *length > bytes.size()) return std::nullopt;
  const std::string_view piece(bytes.begin(), *length);
  bytes.remove_prefix(*length);
  return piece;
}

}  // namespace torc::storage

#include "daemon/rdb/input.h"

#include <liblzf/lzf.h>

#include <algorithm>
#include <bit>

#include "daemon/rdb/format.h"

namespace torc::rdb {
namespace {

// Opcode::kEnd, and zeros in the place of the checksum.
constexpr std::string_view kEndWithoutChecksum{"\xff\0\0\0\0\0\0\0\0", 9};

std::string_view last_of(std::string_view bytes, size_t count) {
  return bytes.substr(bytes.size() - std::min(count, bytes.size()));
}

}  // namespace

void Input::fail(std::string_view why) {
  if (!failed()) error_ = why;
}

bool Input::is_allowed(size_t bytes) {
  constexpr size_t kStringBytesMax = 512 << 20;  // as in Redis
  if (bytes > kStringBytesMax) fail("a string has more than 512 MiB");
  if (!failed() && !allowance_(bytes)) fail("the reading was given up");
  return !failed();
}

void Input::take_next_block() {
  last_bytes_ += last_of(block_, kEndWithoutChecksum.size());
  last_bytes_ = std::string(last_of(last_bytes_, kEndWithoutChecksum.size()));
  earlier_checksum_ = checksum();
  earlier_bytes_ += std::exchange(taken_, 0);
  block_ = source_();
}

// Bytes that end with their own checksum have the checksum zero. REQUIRES: all bytes were read.
bool Input::has_met_end_of_file() const {
  return last_bytes_ == kEndWithoutChecksum ||
         (last_bytes_.starts_with(kEndWithoutChecksum.front()) && checksum() == 0);
}

std::string Input::up_to(size_t size) {
  std::string read;
  while (read.size() < size && !failed()) {
    if (taken_ == block_.size()) take_next_block();
    if (block_.empty()) break;
    const std::string_view part = block_.substr(taken_, size - read.size());
    read.append(part);
    taken_ += part.size();
  }
  return read;
}

std::string Input::bytes(size_t size) {
  std::string read = up_to(size);
  if (read.size() == size) return read;
  fail(has_met_end_of_file() ? "it ends as a whole file does, but torc does not know its form"
                             : kEndsTooEarly);
  return {};
}

uint64_t Input::length_after(uint8_t first) {
  if (first < 0x40) return first;
  if (first < kLength32) return (first & 0x3f) << 8 | fixed<uint8_t>();
  if (first == kLength32) return std::byteswap(fixed<uint32_t>());
  if (first != kLength64) fail("a length is malformed");
  return std::byteswap(fixed<uint64_t>());
}

void Input::skip_lengths(uint64_t count) {
  while (counts_down(count)) length();
}

std::string Input::string() {
  const auto first = fixed<uint8_t>();
  if (first == 0xc3) return decompressed();
  if (first < 0xc0 || first > 0xc2) {
    const uint64_t size = length_after(first);
    return is_allowed(size) ? bytes(size) : "";
  }
  std::string digits = std::to_string(first == 0xc0   ? int32_t{fixed<int8_t>()}
                                      : first == 0xc1 ? fixed<int16_t>()
                                                      : fixed<int32_t>());
  return is_allowed(digits.size()) ? digits : "";
}

std::string Input::decompressed() {
  constexpr uint64_t kRatioMax = 88;  // three bytes of LZF repeat up to 264
  constexpr const char* kMalformed = "a compressed string is malformed";
  const uint64_t packed_size = length();
  const uint64_t size = length();
  // Twice the size is more than LZF ever takes.
  if (size == 0 || packed_size / 2 > size || (size - 1) / kRatioMax >= packed_size)
    fail(kMalformed);
  if (!is_allowed(size)) return {};
  const std::string packed = bytes(packed_size);
  if (failed()) return {};
  std::string plain(size, '\0');
  if (lzf_decompress(packed.data(), static_cast<unsigned>(packed_size), plain.data(),
                     static_cast<unsigned>(size)) == size) {
    return plain;
  }
  fail(kMalformed);
  return {};
}

uint64_t Input::checksum() const {
  return checksum_of(block_.substr(0, taken_), earlier_checksum_);
}

}  // namespace torc::rdb

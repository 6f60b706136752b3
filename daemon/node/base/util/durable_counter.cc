#include "daemon/node/base/util/durable_counter.h"

namespace torc::node {
namespace {

constexpr size_t kBytes = sizeof(uint64_t);

}  // namespace

std::string encode_counter(uint64_t value) {
  std::string bytes(kBytes, '\0');
  for (size_t i = 0; i < kBytes; ++i) bytes[i] = static_cast<char>(value >> (8 * i));
  return bytes;
}

std::optional<uint64_t> decode_counter(std::string_view bytes) {
  if (bytes.size() != kBytes) return std::nullopt;
  uint64_t value = 0;
  for (size_t i = 0; i < kBytes; ++i) {
    value |= uint64_t{static_cast<uint8_t>(bytes[i])} << (8 * i);
  }
  return value;
}

}  // namespace torc::node

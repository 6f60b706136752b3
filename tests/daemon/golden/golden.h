// What the golden tests share. They pin what daemons of different releases must agree on, with the
// values that release 32bd3b52 computes. A value that changes needs a new version of the protocol
// (daemon/README.md), and never an edit here.
#pragma once

#include <xxhash.h>

#include <cstdint>
#include <format>
#include <string>
#include <string_view>

namespace torc::golden {

inline std::string hex(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes) text += std::format("{:02x}", static_cast<uint8_t>(byte));
  return text;
}

// One number for many byte strings in their order.
struct Digest {
  uint64_t value = 0;

  void add(std::string_view bytes) {
    value = XXH3_64bits_withSeed(bytes.data(), bytes.size(), value);
  }
};

}  // namespace torc::golden

// Keys that somebody chose because they share a position (storage/keys/key_codec.h). Pure.
#pragma once

#include <cstdint>
#include <string>

namespace torc::storage {

// Different keys with one hash: XXH3 adds up the two numbers if what stands before each is the same
// as in its secret.
inline std::string key_of_one_position(uint32_t number) {
  const auto digits = [](uint32_t value) {
    return std::string(reinterpret_cast<char*>(&value), 4);
  };
  std::string key(60'000, 'k');
  key.replace(0, 8, "\xb8\xfe\x6c\x39" + digits(number));
  key.replace(64, 8, "\x7c\x01\x81\x2c" + digits(-number));
  return key;
}

}  // namespace torc::storage

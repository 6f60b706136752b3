#include "daemon/rdb/format.h"

#include <isa-l/crc64.h>

#include <utility>

namespace torc::rdb {

Code code_in(uint8_t first, unsigned version) {
  constexpr unsigned kFirstVersionWithTemplates = 15;
  constexpr unsigned kFirstVersionWithBitmaps = 16;
  if (first <= std::to_underlying(Code::kStreamWithActivity)) return static_cast<Code>(first);
  if (version >= kFirstValkeyVersion) return static_cast<Code>(kOfValkey | first);
  // Forks that write an older version have taken these numbers for types of their own.
  if (first > std::to_underlying(Code::kArray) && version < kFirstVersionWithTemplates)
    return static_cast<Code>(kOfOtherFork | first);
  // The rate limiter, which only some builds of Redis have, has given its number to bitmaps.
  if (first == std::to_underlying(Code::kBitmap) && version < kFirstVersionWithBitmaps)
    return Code::kRateLimiter;
  return static_cast<Code>(first);
}

// The library inverts the bits before and after, and Redis does not.
uint64_t checksum_of(std::string_view bytes, uint64_t before) {
  return ~crc64_jones_refl(~before, reinterpret_cast<const unsigned char*>(bytes.data()),
                           bytes.size());
}

}  // namespace torc::rdb

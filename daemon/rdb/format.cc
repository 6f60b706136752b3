#include "daemon/rdb/format.h"

#include <isa-l/crc64.h>

namespace torc::rdb {

// The library inverts the bits before and after, and Redis does not.
uint64_t checksum_of(std::string_view bytes, uint64_t before) {
  return ~crc64_jones_refl(~before, reinterpret_cast<const unsigned char*>(bytes.data()),
                           bytes.size());
}

}  // namespace torc::rdb

// What the shell tells a Node of the disk that holds the data. Plain values.
#pragma once

#include <cstdint>

namespace torc::node {

struct DiskSpace {
  uint64_t free = 0;  // bytes
  uint64_t total = 0;
  bool lacks_inodes = false;  // then nothing counts as free
  bool is_read_only = false;  // likewise: the daemon may not create files in its directory
};

enum class DiskPace : uint8_t {
  kSound,
  kSlow,   // writes take so long that requests can time out
  kStuck,  // it has taken no write, or no read, for some seconds
};

}  // namespace torc::node

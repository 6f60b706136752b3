// CommandCounts: what became of the commands of all clients, by command, for monitoring. Counted by
// the Pipeline as it writes the answers. A plain value.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace torc::resp {

struct CommandCount {
  uint64_t requests = 0;  // answered
  uint64_t errors = 0;    // of these
  uint64_t hits = 0;      // keys that were read and found
  uint64_t misses = 0;
};

// A command's number is its position in commands(), plus 1. 0 stands for all that torc does not
// have.
using CommandNumber = uint8_t;
constexpr size_t kCommandNumbers = 256;
using CommandCounts = std::array<CommandCount, kCommandNumbers>;

}  // namespace torc::resp

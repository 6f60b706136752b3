// The size of the largest command that a daemon reads. The tool refuses a larger one by itself.
#pragma once

#include <cstddef>

namespace torc::input {

// This limit counts all arguments of one command.
constexpr size_t kCommandBytesMax = 64 << 20;

}  // namespace torc::input

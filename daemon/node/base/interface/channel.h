// Channel: the ways from one daemon to another. Each stream is a connection of its own, so a
// message waits only behind those of about its size, and may overtake larger ones.
// Runtime::send chooses.
#pragma once

#include <cstddef>

namespace torc::node {

enum class Channel {
  kStream,  // the protocol itself, and keys and values up to kTinyBytesMax
  kMedium,  // up to kSmallBytesMax; these need no permit, so a thousand can come at once
  kBulk,    // the pieces of larger ones, and moving data
  kDatagram,
};

// The first so many channels are streams.
constexpr size_t kStreams = static_cast<size_t>(Channel::kDatagram);
constexpr size_t kTinyBytesMax = 1024;

}  // namespace torc::node

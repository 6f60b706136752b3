// Payload: the keys and records in a message, by which it takes a stream or becomes
// a parcel. Pure.
#pragma once

#include <cstddef>
#include <cstdint>

#include "daemon/node/base/proto/peer.pb.h"

namespace torc::node {

struct Payload {
  size_t bytes = 0;        // 0: the message has none, or only small items
  uint64_t operation = 0;  // the same in a message that is sent again
};

Payload payload_of(const pb::Envelope& message);

}  // namespace torc::node

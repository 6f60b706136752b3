// What the key of an atomic command costs in memory beside the request. The daemon's limit and each
// client's share of it must count the same.
#pragma once

#include <cstddef>

namespace torc::node {

// In its queue, the index of the queues, the bundle and the round.
constexpr size_t kKeyCopies = 4;

}  // namespace torc::node

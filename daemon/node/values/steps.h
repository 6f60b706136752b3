// What the steps of a command do to the values of their keys, as the commands of Redis do
// it. Pure.
#pragma once

#include <cstdint>

#include "daemon/node/base/atomic.pb.h"
#include "daemon/node/values/keyspace.h"

namespace torc::node {

bool only_reads(const pb::AtomicCommand& command);
// Whether the outcome of the step can be as large as the key's value.
bool returns_value(const pb::AtomicStep& step);
// Whether its scripts and calls are too much for the thread of the Node, on collections of so
// many bytes. Of the others only a run tells.
bool takes_long(const pb::AtomicCommand& command, size_t value_bytes);
bool has_script(const pb::AtomicCommand& command);

// Runs all steps of the command in order. A step that ends in an error changes nothing, unless it
// is a script, and the others still count. The values in the outcome have at most kOutcomeBytesMax
// together, or kListingBytesMax. Beyond kAllWorkMax all steps end in an error and nothing changes.
pb::AtomicOutcome apply(const pb::AtomicCommand& command, Keyspace& keyspace);
// The same for one key.
pb::AtomicOutcome apply(const pb::AtomicCommand& command, AtomicState& state, uint64_t now_ms,
                        uint64_t margin_ms = 0);

}  // namespace torc::node

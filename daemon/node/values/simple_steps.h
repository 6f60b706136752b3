// What the steps GET to SET_RANGE do to a key: those on strings, and those on a key of any type.
// Pure.
#pragma once

#include "daemon/node/values/keyspace.h"

namespace torc::node {

pb::StepOutcome run_simple_step(const pb::AtomicStep& step, Key& key, Keyspace& keyspace);

// Where the bytes of a SET_RANGE end; 0: it is another step, or writes nothing.
size_t range_end(const pb::AtomicStep& step);

}  // namespace torc::node

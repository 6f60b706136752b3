// What a step does to the slot that holds the decision on a transaction (transactions/README.md).
// Pure.
#pragma once

#include "daemon/node/values/keyspace.h"

namespace torc::node {

// The outcome is done if the slot has changed.
pb::StepOutcome decide(const pb::Decide& step, Key& slot);

pb::Written written_of(AtomicState state);
AtomicState state_of(const pb::Written& written);

}  // namespace torc::node

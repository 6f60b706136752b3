// Puts the keyspace notifications of a run into its outcomes, so that they leave with the answers
// of the run that counts, and of no other. Pure.
#pragma once

#include <span>

#include "daemon/node/coordinator/run.h"

namespace torc::node {

// All events of a written key go into one outcome, with the key's place in the chain of its writes
// (pubsub/README.md); those of transactions into the first. REQUIRES: the run is not void.
void attach_notifications(std::span<const Command> commands, Run& run);

}  // namespace torc::node

// Puts the keyspace notifications of a run into its outcomes. So they are published with the
// answers of the run that takes effect, and never for a run that is repeated. Pure.
#pragma once

#include <span>

#include "daemon/node/coordinator/run.h"

namespace torc::node {

// All events of a written key go into one outcome, with the key's place in the chain of its writes
// (pubsub/README.md). The events of transactions all go into the first outcome. REQUIRES: the run
// is not void.
void attach_notifications(std::span<const Command> commands, Run& run);

}  // namespace torc::node

// The run of a batch of transactions. They run one after the other on the keys that they share, and
// then each key gets one intent. Pure.
#pragma once

#include <span>

#include "daemon/node/coordinator/draft.h"

namespace torc::node {

// Returns true if it is clear before the run that the transactions are too much work for the Node's
// thread.
bool needs_thread(std::span<const Command> commands, const Run& run);
void run_transactions(std::span<const Command> commands, std::span<Draft> drafts, Effort& effort,
                      Run& run);

}  // namespace torc::node

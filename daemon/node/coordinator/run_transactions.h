// The run of transactions: one after the other on the keys that they share, and then an intent for
// each key. Pure.
#pragma once

#include <span>

#include "daemon/node/coordinator/draft.h"

namespace torc::node {

// As far as that is known before they run.
bool needs_thread(std::span<const Command> commands, const Run& run);
void run_transactions(std::span<const Command> commands, std::span<Draft> drafts, Effort& effort,
                      Run& run);

}  // namespace torc::node

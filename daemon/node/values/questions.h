// The commands that ask about the whole cluster, as steps and scripts call them: KEYS, SCAN,
// RANDOMKEY, DBSIZE, INFO and PUBSUB. The daemon answers the question (waiter.h), and the answer is
// then corrected by what the steps have written. Pure.
#pragma once

#include <string_view>

#include "daemon/node/values/command_table.h"

namespace torc::node {

// Returns the command of this name, whose case is ignored, or null if there is none.
const ValueCommand* find_question(std::string_view name);

}  // namespace torc::node

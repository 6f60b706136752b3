// The commands that ask about the whole cluster, as steps and scripts call them: KEYS, SCAN,
// RANDOMKEY, DBSIZE, INFO and PUBSUB. The daemon answers (waiter.h), and what the steps have
// written is laid over that. Pure.
#pragma once

#include <string_view>

#include "daemon/node/values/command_table.h"

namespace torc::node {

// Ignores case; nullptr if there is none.
const ValueCommand* find_question(std::string_view name);

}  // namespace torc::node

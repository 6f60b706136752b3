// Reads the words of BLPOP and the other blocking pops. In a run they are ordinary pops that answer
// null when they find nothing, and the Node does the waiting (blocking/README.md). Pure.
#pragma once

#include <cstdint>

#include "daemon/node/values/call.h"
#include "daemon/node/values/outlook.h"

namespace torc::node::commands {

// Returns how the pop waits, without looking at any key. Fails the call if a word is invalid.
Blocking blocking_of_pop(Call& call);

// Returns a number of milliseconds as Blocking::timeout_ms. Fails the call if it is out of range.
int64_t checked_timeout_ms(Call& call, long double ms);

}  // namespace torc::node::commands

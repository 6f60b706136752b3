// The words of BLPOP and its kin. To a run they are pops that answer null when they find nothing;
// it is the Node that waits (blocking/README.md). Pure.
#pragma once

#include <cstdint>

#include "daemon/node/values/call.h"
#include "daemon/node/values/outlook.h"

namespace torc::node::commands {

// Looks at no key. Fails if a word is wrong.
Blocking blocking_of_pop(Call& call);

// As in Blocking, from a number of milliseconds. Fails if that is no timeout.
int64_t checked_timeout_ms(Call& call, long double ms);

}  // namespace torc::node::commands

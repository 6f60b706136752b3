// `torc upgrade`: shows where a rolling upgrade stands, waits until it may go on, and finalizes it.
// Called by main() only.
#pragma once

#include "daemon/ctl/commands.h"

namespace torc::ctl {

// With `waits` it returns once any one member may be restarted, and fails if none ever may.
Outcome show_upgrade(Client& client, bool waits, bool json);
Outcome finalize_upgrade(Client& client, bool json);

}  // namespace torc::ctl

// Keeps a target equal to a source, for `torc import --follow`; each is a cluster or a Redis. It
// listens for changes before it copies all keys, and then copies each key again that has changed.
// Where it may have missed a change, or has lost the target, it copies all keys again, and deletes
// those that the source lacks. After a command that it does not know, it does so once, at the end,
// and compares if that has run meanwhile.
#pragma once

#include "daemon/ctl/client.h"
#include "daemon/ctl/commands.h"

namespace torc::ctl {

// Ends well after SIGINT or SIGTERM, once the target has all that the source had then. It fails
// rather than follow a Redis that has restarted, which may have lost its keys, or a replica that
// has lost its master. It keeps to the clusters that it has begun with. It makes its own
// connections to the addresses of `target`.
Outcome follow(const Client& target, const CopyOptions& options);

}  // namespace torc::ctl

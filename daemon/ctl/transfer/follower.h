// Keeps a target equal to a Redis, for `torc import --follow`. It listens for changes before it
// copies all keys, and then copies each key again that has changed. Where it may have missed a
// change, it copies all keys again, and deletes those that the source lacks. After a command that
// it does not know, it does so once, at the end, and compares if that has run meanwhile.
#pragma once

#include "daemon/ctl/client.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/transfer/key_writer.h"

namespace torc::ctl {

// Ends well after SIGINT or SIGTERM, once the target has all that the source had then. It fails
// rather than follow a Redis that has restarted, which may have lost its keys, or a replica that
// has lost its master.
Outcome follow(Client& target, KeyWriter& writer, const CopyOptions& options);

}  // namespace torc::ctl

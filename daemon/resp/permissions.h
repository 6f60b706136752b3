// Permissions: whether a user may run a command on its keys. Only sessions that have a user ask.
// Pure functions; used by interpret().
#pragma once

#include "daemon/resp/action.h"
#include "daemon/resp/commands.h"
#include "daemon/resp/parser.h"
#include "daemon/resp/user.h"

namespace torc::resp {

// If not, the action holds the error, which names what is missing.
bool is_permitted(const User& user, const Command& command, const Arguments& arguments,
                  Action& action);
// The same for what a handler has made of the command: some that write also show a value, or go
// beyond a limit.
bool is_permitted(const User& user, const Command& command, Action& action);

}  // namespace torc::resp

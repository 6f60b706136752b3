// The command table: every command of torc with its arity, flags, keys and handler. Those on values
// come from node/values/command_table.h. Every request results in an Action, possibly an
// error. Pure functions of the arguments and the connection; used by Session.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "daemon/node/values/command_table.h"
#include "daemon/resp/action.h"
#include "daemon/resp/connection.h"
#include "daemon/resp/parser.h"

namespace torc::resp {

using Handler = void (*)(const Arguments&, Connection&, Action&);

struct Command : node::CommandFacts {
  Handler handler;
  const node::ValueCommand* value = nullptr;  // its row, if it works on values

  // It logs in or out, or ends the connection.
  bool needs_no_user() const { return flags.ends_with("no_auth"); }
};

// All commands, by name.
std::span<const Command> commands();
// Ignores case; nullptr if torc has no such command.
const Command* find_command(std::string_view name);

// REQUIRES: arguments are not empty
void interpret(const Arguments& arguments, Connection& connection, Action& action);

// Fills in the action of a command in an open transaction, and leaves the connection as it is.
void prepare_queued(const Command& command, const Arguments& arguments, Connection& connection,
                    Action& action);
// Adds that action to the transaction. REQUIRES: it is not refused.
void queue(const Command& command, const Arguments& arguments, Connection& connection,
           Action& action);

}  // namespace torc::resp

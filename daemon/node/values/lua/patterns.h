// string.find, match, gmatch and gsub, with the patterns of Lua 5.1. They replace Lua's own
// functions, which count no steps, so that a short pattern could keep them busy for years. Pure.
#pragma once

#include "daemon/node/values/lua/sandbox.h"

namespace torc::node::lua {

// Adds the functions to the table on top of the stack.
void add_pattern_functions(lua_State* state);

}  // namespace torc::node::lua

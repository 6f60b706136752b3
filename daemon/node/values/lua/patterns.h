// string.find, match, gmatch and gsub, with the patterns of Lua 5.1. Lua's own count no steps, and
// a short pattern can keep them busy for years. Pure.
#pragma once

#include "daemon/node/values/lua/sandbox.h"

namespace torc::node::lua {

// To the table on top of the stack.
void add_pattern_functions(lua_State* state);

}  // namespace torc::node::lua

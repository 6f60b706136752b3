// The functions that a script sees: Lua's base, string, table, math and os; bit, cjson, cmsgpack
// and struct. None reads files or loads code, and those that can take long count their work. Each
// name that Valkey has is there, so no script stops halfway at a missing one. Pure.
#pragma once

#include <initializer_list>

#include "daemon/node/values/lua/sandbox.h"

namespace torc::node::lua {

// Fills the state's globals, and pushes the environment for a script, which can read these globals
// and make no others. It needs no Sandbox yet.
void open_libraries(lua_State* state);

// Adds stubs for functions that only Redis has to the library on top of the stack. Calling one of
// them aborts the script.
void set_lacking(lua_State* state, const char* library, std::initializer_list<const char*> names);

}  // namespace torc::node::lua

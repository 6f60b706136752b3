// Runs the top level of a library, which can do nothing but register its functions. So it registers
// the same functions each time, and every FCALL begins by running it. Pure.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "daemon/node/values/lua/sandbox.h"

namespace torc::node::lua {

// Prepares the snapshot's state for registrations. REQUIRES: the global `redis` is set.
void open_registration(lua_State* state);

// Runs the library on top of the stack, and replaces it by the list of the functions that it
// registers. REQUIRES: the library has its environment.
void register_functions(lua_State* state);
// Replaces the list on top of the stack by the function of this lower-case name, and pushes the
// function's flags.
void pick_function(lua_State* state, std::string_view name);
// Returns a description of the list on top of the stack, without the library's `name` and `code`.
// It raises no Lua error.
std::expected<pb::Library, std::string> describe_functions(lua_State* state);

}  // namespace torc::node::lua

// Runs the top level of a library, which can do nothing but register its functions. So it gives the
// same ones each time, and every FCALL begins with it. Pure.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "daemon/node/values/lua/sandbox.h"

namespace torc::node::lua {

// For the snapshot. REQUIRES: the global `redis` is set.
void open_registration(lua_State* state);

// Replaces the library on top of the stack, which has its environment, by what it registers.
void register_functions(lua_State* state);
// Replaces that by the function of this name in small letters, and pushes its flags.
void pick_function(lua_State* state, std::string_view name);
// Or describes it, without `name` and `code`. Lua raises no error in here.
std::expected<pb::Library, std::string> describe_functions(lua_State* state);

}  // namespace torc::node::lua

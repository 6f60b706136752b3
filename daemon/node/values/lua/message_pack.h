// The library cmsgpack: Lua values to MessagePack (msgpack.org) and back, with the encodings and
// errors of Redis's. Like that, it knows neither the type bin nor extensions. Pure.
#pragma once

#include "daemon/node/values/lua/sandbox.h"

namespace torc::node::lua {

// Pushes its table.
int open_cmsgpack(lua_State* state);

}  // namespace torc::node::lua

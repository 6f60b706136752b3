// The library cmsgpack: converts Lua values to MessagePack (msgpack.org) and back, with the
// encodings and errors of Redis's library. Like that one, it supports neither the type bin nor
// extensions. Pure.
#pragma once

#include "daemon/node/values/lua/sandbox.h"

namespace torc::node::lua {

// Pushes the library's table.
int open_cmsgpack(lua_State* state);

}  // namespace torc::node::lua

// The library struct: converts numbers and strings to the bytes of a C struct and back, by a format
// such as ">I2c0". Sizes, alignment and the default byte order are those of Redis on x86-64. Pure.
#pragma once

#include "daemon/node/values/lua/sandbox.h"

namespace torc::node::lua {

// Pushes the library's table.
int open_struct(lua_State* state);

}  // namespace torc::node::lua

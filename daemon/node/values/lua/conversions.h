// Converts replies to Lua values and back, as Redis does. Pure.
#pragma once

#include <string>
#include <string_view>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/values/lua/sandbox.h"

namespace torc::node::lua {

// Pushes a table whose only field is this text, such as {ok = "PONG"}.
void push_wrapped(lua_State* state, const char* field, std::string_view text);

// Pushes the reply at the beginning of `resp`, and removes it from there. REQUIRES: a command has
// written it, so that it is well formed.
void push_reply(lua_State* state, std::string_view& resp);

struct ReplyTarget {
  std::string& out;
  Protocol protocol;  // This is the client's protocol.
  bool has_booleans;  // The script has chosen RESP3.
  size_t bytes_max;   // A longer reply ends the script at a limit.
};
// Writes the value on top of the stack, and pops it.
void write_reply(lua_State* state, const ReplyTarget& target, int depth = 0);

}  // namespace torc::node::lua

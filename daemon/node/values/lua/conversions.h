// Replies to Lua values and back, as Redis converts them. Pure.
#pragma once

#include <string>
#include <string_view>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/values/lua/sandbox.h"

namespace torc::node::lua {

// Pushes a table whose only field is this text, such as {ok = "PONG"}.
void push_wrapped(lua_State* state, const char* field, std::string_view text);

// Pushes the reply at the beginning of `resp`, and takes it off. REQUIRES: a command has written
// it.
void push_reply(lua_State* state, std::string_view& resp);

struct ReplyTarget {
  std::string& out;
  Protocol protocol;  // of the client
  bool has_booleans;  // the script has chosen RESP3
  size_t bytes_max;   // more is a limit
};
// Writes the value on top of the stack, and pops it.
void write_reply(lua_State* state, const ReplyTarget& target, int depth = 0);

}  // namespace torc::node::lua

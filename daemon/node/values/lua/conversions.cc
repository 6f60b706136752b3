#include "daemon/node/values/lua/conversions.h"

#include <cmath>
#include <cstdlib>

#include "daemon/node/values/reply.h"

namespace torc::node::lua {
namespace {

constexpr int kReplyDepthMax = 128;
constexpr const char* kReplyTooLarge =
    "TOOBIG the reply of the script has more than 16 MiB, and nothing is written";

// Replaces the value on top of the stack by a table that has it as its only field.
void wrap_top(lua_State* state, const char* field) {
  lua_createtable(state, 0, 1);
  lua_insert(state, -2);
  lua_setfield(state, -2, field);
}

void push_aggregate(lua_State* state, char mark, int count, std::string_view& resp) {
  lua_createtable(state, mark == '*' ? count : 0, mark == '*' ? 0 : count);
  for (int i = 1; i <= count; ++i) {
    push_reply(state, resp);
    if (mark == '*') {
      lua_rawseti(state, -2, i);
      continue;
    }
    mark == '%' ? push_reply(state, resp) : lua_pushboolean(state, 1);
    lua_rawset(state, -3);
  }
  if (mark != '*') wrap_top(state, mark == '%' ? "map" : "set");
}

// Pushes this field of the table on top of the stack, and returns true, if it has this type.
bool push_field(lua_State* state, const char* field, int type) {
  lua_pushstring(state, field);
  lua_rawget(state, -2);
  if (lua_type(state, -1) == type) return true;
  lua_pop(state, 1);
  return false;
}

// Writes the pairs of the table on top of the stack, or only their keys.
void write_pairs(lua_State* state, const ReplyTarget& target, int depth, bool with_values) {
  size_t count = 0;
  for (lua_pushnil(state); lua_next(state, -2) != 0; lua_pop(state, 1)) ++count;
  ReplyWriter writer(target.out, target.protocol);
  with_values ? writer.map(count) : writer.set(count);
  for (lua_pushnil(state); lua_next(state, -2) != 0;) {
    lua_pushvalue(state, -2);
    write_reply(state, target, depth + 1);
    with_values ? write_reply(state, target, depth + 1) : lua_settop(state, -2);
  }
}

// Writes the table on top of the stack as an array, up to its first nil.
void write_array(lua_State* state, const ReplyTarget& target, int depth) {
  const auto has = [state](int index) {
    lua_rawgeti(state, -1, index);
    const bool is_there = !lua_isnil(state, -1);
    lua_pop(state, 1);
    return is_there;
  };
  int count = 0;
  while (has(count + 1)) ++count;
  charge(state, static_cast<uint64_t>(count));
  ReplyWriter(target.out, target.protocol).array(static_cast<size_t>(count));
  for (int i = 1; i <= count; ++i) {
    lua_rawgeti(state, -1, i);
    write_reply(state, target, depth + 1);
  }
}

bool write_verbatim(lua_State* state, ReplyWriter writer) {
  if (!push_field(state, "verbatim_string", LUA_TTABLE)) return false;
  if (push_field(state, "format", LUA_TSTRING)) {
    lua_insert(state, -2);
    if (push_field(state, "string", LUA_TSTRING)) {
      writer.verbatim(text_at(state, -1), text_at(state, -3).substr(0, 3));
      return true;
    }
    lua_pop(state, 1);
  }
  lua_pop(state, 1);
  return false;
}

// Writes the table on top of the stack. It may leave further values on the stack.
void write_table(lua_State* state, const ReplyTarget& target, int depth) {
  ReplyWriter writer(target.out, target.protocol);
  if (push_field(state, "err", LUA_TSTRING)) return writer.error(text_at(state, -1));
  if (push_field(state, "ok", LUA_TSTRING)) return writer.simple(text_at(state, -1));
  if (push_field(state, "double", LUA_TNUMBER)) return writer.real(lua_tonumber(state, -1));
  if (push_field(state, "big_number", LUA_TSTRING)) return writer.big_number(text_at(state, -1));
  if (write_verbatim(state, writer)) return;
  if (push_field(state, "map", LUA_TTABLE)) return write_pairs(state, target, depth, true);
  if (push_field(state, "set", LUA_TTABLE)) return write_pairs(state, target, depth, false);
  write_array(state, target, depth);
}

}  // namespace

void push_wrapped(lua_State* state, const char* field, std::string_view text) {
  push_text(state, text);
  wrap_top(state, field);
}

void push_reply(lua_State* state, std::string_view& resp) {
  luaL_checkstack(state, 4, nullptr);
  const char mark = resp.front();
  const std::string_view line = resp.substr(1, resp.find('\r') - 1);
  resp.remove_prefix(line.size() + 3);
  if (mark == '+') return push_wrapped(state, "ok", line);
  if (mark == '_') return lua_pushnil(state);
  // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the end of the line ends the number
  const double number = std::strtod(line.data(), nullptr);
  if (mark == ':' || mark == ',') {
    lua_pushnumber(state, number);
    if (mark == ',') wrap_top(state, "double");
  } else if (number < 0) {
    lua_pushboolean(state, 0);
  } else if (mark == '$') {
    push_text(state, resp.substr(0, static_cast<size_t>(number)));
    resp.remove_prefix(static_cast<size_t>(number) + 2);
  } else {
    push_aggregate(state, mark, static_cast<int>(number), resp);
  }
}

void write_reply(lua_State* state, const ReplyTarget& target, int depth) {
  luaL_checkstack(state, 8, nullptr);
  charge(state, 4);
  const int below = lua_gettop(state) - 1;
  ReplyWriter writer(target.out, target.protocol);
  const int type = lua_type(state, -1);
  if (depth > kReplyDepthMax) {
    writer.error("ERR reached lua stack limit");
  } else if (type == LUA_TSTRING) {
    Sandbox::of(state).reserve(0, target.out.size() + text_at(state, -1).size());
    writer.bulk(text_at(state, -1));
  } else if (type == LUA_TNUMBER) {
    const double number = lua_tonumber(state, -1);
    writer.integer(std::fabs(number) < 0x1p63 ? static_cast<int64_t>(number) : INT64_MIN);
  } else if (type == LUA_TBOOLEAN && target.has_booleans) {
    writer.boolean(lua_toboolean(state, -1) != 0);
  } else if (type == LUA_TTABLE) {
    write_table(state, target, depth);
  } else {
    type == LUA_TBOOLEAN&& lua_toboolean(state, -1) != 0 ? writer.integer(1) : writer.null();
  }
  if (target.out.size() > target.bytes_max) Sandbox::of(state).end_at_limit(kReplyTooLarge);
  if (type != LUA_TSTRING) Sandbox::of(state).reserve(0, target.out.size());
  lua_settop(state, below);
}

}  // namespace torc::node::lua

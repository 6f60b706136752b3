#include "daemon/node/values/lua/libraries.h"

#include <algorithm>
#include <cmath>
#include <initializer_list>
#include <utility>

#include "daemon/node/values/keyspace.h"
#include "daemon/node/values/lua/message_pack.h"
#include "daemon/node/values/lua/patterns.h"
#include "daemon/node/values/lua/structs.h"

extern "C" {
#include <lua-bitop.h>
#include <lua-cjson.h>
}

namespace torc::node::lua {
namespace {

// Replaces a function of the table on top of the stack by `guard`. The guard's upvalues are that
// function and _G.
void put_guard(lua_State* state, const char* name, lua_CFunction guard) {
  lua_getfield(state, -1, name);
  lua_getglobal(state, "_G");
  lua_pushcclosure(state, guard, 2);
  lua_setfield(state, -2, name);
}

void remove_fields(lua_State* state, std::initializer_list<const char*> names) {
  for (const char* const name : names) {
    lua_pushnil(state);
    lua_setfield(state, -2, name);
  }
}

// Runs the guarded function in the guard's own frame, so that errors name it as the script has.
int run_guarded(lua_State* state) {
  return lua_tocfunction(state, lua_upvalueindex(1))(state);
}

// Returns true if a guard's first argument is _G. Lua has no read-only tables, so a script's _G is
// an empty table that stands for the globals, and functions that bypass metatables must allow for
// that.
bool is_globals(lua_State* state) {
  return lua_rawequal(state, 1, lua_upvalueindex(2)) != 0;
}

// Replaces a first argument _G by the real globals. REQUIRES: the guarded function does not hand
// that argument to the script.
void see_globals(lua_State* state) {
  if (!is_globals(state)) return;
  lua_pushvalue(state, LUA_GLOBALSINDEX);
  lua_replace(state, 1);
}

int refuse_global(lua_State* state) {
  raise_words(state, "Attempt to modify a readonly table");
}

uint64_t length_of_table(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  return lua_objlen(state, 1);
}

uint64_t distance(int64_t from, int64_t to) {
  return static_cast<uint64_t>(std::max<int64_t>(to - from, 0));
}

// Charges for a function's results. A string that exists already needs no allocation, so its length
// would not be counted otherwise.
int guard_results(lua_State* state) {
  const int count = run_guarded(state);
  const bool is_text = count > 0 && lua_type(state, -1) == LUA_TSTRING;
  charge(state, count + (is_text ? lua_objlen(state, -1) / 2 : 0));
  return count;
}

// ---- Base

int guard_raw_read(lua_State* state) {
  see_globals(state);
  return run_guarded(state);
}

int guard_raw_write(lua_State* state) {
  return is_globals(state) ? refuse_global(state) : run_guarded(state);
}

// This is `pairs`. Its upvalues are Lua's `next`, _G, and the guarded `next`, which only _G needs.
int begin_pairs(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  lua_pushvalue(state, lua_upvalueindex(is_globals(state) ? 3 : 1));
  lua_pushvalue(state, 1);
  lua_pushnil(state);
  return 3;
}

int guard_tonumber(lua_State* state) {
  if (lua_type(state, 1) == LUA_TSTRING) charge(state, lua_objlen(state, 1));
  return run_guarded(state);
}

// The results are counted here, since Lua's own count can overflow.
int guard_unpack(lua_State* state) {
  const auto length = static_cast<int>(length_of_table(state));
  const uint64_t count = distance(luaL_optint(state, 2, 1), luaL_optint(state, 3, length));
  if (count >= LUAI_MAXCSTACK) raise_words(state, "too many results to unpack");
  charge(state, count);
  return run_guarded(state);
}

int guard_collectgarbage(lua_State* state) {
  constexpr size_t kBytesPerVisit = 8;
  const std::string_view option = luaL_optstring(state, 1, "collect");
  // The collector's pace cannot be changed, since a full collection at each allocation would be
  // work that is counted nowhere.
  if (option == "setpause" || option == "setstepmul") {
    lua_pushinteger(state, LUAI_GCPAUSE);  // This is the default of both.
    return 1;
  }
  if (option == "collect" || option == "step")
    charge(state, Sandbox::of(state).bytes() / kBytesPerVisit);
  return run_guarded(state);
}

// Calls the function at `index` with the values above it as its arguments. Returns false after an
// error, unless that is a limit, which is raised again.
bool call_protected(lua_State* state, int index, int results) {
  const bool is_done = lua_pcall(state, lua_gettop(state) - index, results, 0) == 0;
  charge(state, 10);
  return is_done;
}

int protected_call(lua_State* state) {
  luaL_checkany(state, 1);
  lua_pushboolean(state, 1);
  lua_insert(state, 1);
  if (call_protected(state, 2, LUA_MULTRET)) return lua_gettop(state);
  // As in Redis, the error of a command is caught as its text.
  if (lua_istable(state, 2)) {
    lua_getfield(state, 2, "err");
    if (lua_isstring(state, 3) == 0) lua_pop(state, 1);
  }
  lua_pushboolean(state, 0);
  lua_insert(state, -2);
  return 2;
}

// This is `xpcall`. Lua's own would run the handler inside the hook that has met a limit, where no
// work is counted.
int protected_call_with_handler(lua_State* state) {
  luaL_checkany(state, 2);
  lua_settop(state, 2);
  lua_pushboolean(state, 1);
  lua_pushvalue(state, 1);
  if (call_protected(state, 4, LUA_MULTRET)) return lua_gettop(state) - 2;
  lua_pushboolean(state, 0);
  lua_pushvalue(state, 2);
  lua_pushvalue(state, 4);
  call_protected(state, 6, 1);
  return 2;
}

// ---- string

int guard_rep(lua_State* state) {
  const size_t bytes = text_argument(state, 1).size();
  if (bytes == 0) {
    luaL_checkint(state, 2);
    lua_settop(state, 1);
    return 1;
  }
  charge(state, distance(0, luaL_checkint(state, 2)) * bytes / 4);
  return run_guarded(state);
}

int open_string(lua_State* state) {
  luaopen_string(state);
  set_lacking(state, "string", {"dump"});
  for (const char* const name : {"byte", "format", "lower", "reverse", "sub", "upper"})
    put_guard(state, name, guard_results);
  put_guard(state, "rep", guard_rep);
  add_pattern_functions(state);
  return 1;
}

// ---- table

int guard_concat(lua_State* state) {
  charge(state, 2 * length_of_table(state));
  return guard_results(state);
}

int guard_insert(lua_State* state) {
  const auto length = static_cast<int64_t>(length_of_table(state));
  if (lua_gettop(state) == 3) charge(state, 2 * distance(luaL_checkint(state, 2), length));
  return guard_raw_write(state);
}

int guard_remove(lua_State* state) {
  const auto length = static_cast<int>(length_of_table(state));
  const int place = luaL_optint(state, 2, length);
  if (place > 0) charge(state, 2 * distance(place, length));
  return run_guarded(state);
}

int guard_all_pairs(lua_State* state) {
  see_globals(state);
  luaL_checktype(state, 1, LUA_TTABLE);
  for (lua_pushnil(state); lua_next(state, 1) != 0; lua_pop(state, 1)) charge(state, 4);
  return run_guarded(state);
}

int guard_foreachi(lua_State* state) {
  charge(state, 4 * length_of_table(state));
  return run_guarded(state);
}

// Compares two elements for `sort`, and counts the work. Its upvalue is the script's comparison
// function, or nil.
int compare_counted(lua_State* state) {
  charge(state,
         10 + (lua_type(state, 1) == LUA_TSTRING ? lua_objlen(state, 1) / kBytesPerWork : 0));
  if (lua_isnil(state, lua_upvalueindex(1))) {
    lua_pushboolean(state, lua_lessthan(state, 1, 2));
  } else {
    lua_pushvalue(state, lua_upvalueindex(1));
    lua_insert(state, 1);
    lua_call(state, 2, 1);
  }
  return 1;
}

int guard_sort(lua_State* state) {
  lua_settop(state, 2);
  if (lua_isnil(state, 2) || lua_iscfunction(state, 2) != 0)
    lua_pushcclosure(state, compare_counted, 1);
  return run_guarded(state);
}

int open_table(lua_State* state) {
  luaopen_table(state);
  put_guard(state, "concat", guard_concat);
  put_guard(state, "foreach", guard_all_pairs);
  put_guard(state, "foreachi", guard_foreachi);
  put_guard(state, "insert", guard_insert);
  put_guard(state, "maxn", guard_all_pairs);
  put_guard(state, "remove", guard_remove);
  put_guard(state, "sort", guard_sort);
  return 1;
}

// ---- math

int random_number(lua_State* state) {
  const double fraction =
      std::ldexp(static_cast<double>(next_random(Sandbox::of(state).random()) >> 11), -53);
  const int count = lua_gettop(state);
  if (count > 2) raise_words(state, "wrong number of arguments");
  const double least = count == 2 ? luaL_checkint(state, 1) : 1;
  const double most = count > 0 ? luaL_checkint(state, count) : 1;
  luaL_argcheck(state, least <= most, count, "interval is empty");
  lua_pushnumber(state, count == 0 ? fraction : least + std::floor(fraction * (most - least + 1)));
  return 1;
}

int seed_random(lua_State* state) {
  Sandbox::of(state).random() = static_cast<uint64_t>(luaL_checkinteger(state, 1));
  return 0;
}

int open_math(lua_State* state) {
  luaopen_math(state);
  set_function(state, "random", random_number);
  set_function(state, "randomseed", seed_random);
  return 1;
}

// ---- os

int read_clock(lua_State* state) {
  constexpr uint64_t kWorkOfReading = 10;
  charge(state, kWorkOfReading);
  lua_pushnumber(state, Sandbox::of(state).counted_seconds());
  return 1;
}

int open_os(lua_State* state) {
  lua_newtable(state);
  set_function(state, "clock", read_clock);
  return 1;
}

// ---- coroutine

int open_coroutine(lua_State* state) {
  lua_newtable(state);
  set_lacking(state, "coroutine", {"create", "resume", "running", "status", "wrap", "yield"});
  return 1;
}

// ---- bit

// The number of digits is clamped, since the library negates it, which overflows for the lowest
// integer.
int guard_tohex(lua_State* state) {
  if (!lua_isnoneornil(state, 2)) {
    const double digits = luaL_checknumber(state, 2);
    lua_pushnumber(state, digits < -8 ? -8 : digits < 8 ? digits : 8);
    lua_replace(state, 2);
  }
  return run_guarded(state);
}

int open_bit(lua_State* state) {
  luaopen_bit(state);
  put_guard(state, "tohex", guard_tohex);
  return 1;
}

// ---- cjson, which has buffers of its own

// The library's buffer doubles when it is full, so for a moment its text is in memory twice.
constexpr size_t kCopiesOfJson = 2;

// Returns the most bytes that the value on top of the stack takes as JSON, not counting the
// contents of a table.
size_t json_bytes_of_top(lua_State* state) {
  constexpr size_t kNumberBytesMax = 21;  // A number has 14 digits, a sign and an exponent.
  constexpr size_t kWordBytesMax = 5;     // The longest word is "false".
  if (lua_type(state, -1) == LUA_TNUMBER) {
    const double number = std::fabs(lua_tonumber(state, -1));
    if (number >= 1e14 || number != std::trunc(number)) return kNumberBytesMax;
    return 2 + static_cast<size_t>(std::log10(std::max(number, 1.0)));
  }
  if (lua_type(state, -1) != LUA_TSTRING) return kWordBytesMax;
  size_t bytes = 2;
  for (const uint8_t byte : text_at(state, -1)) {
    const bool is_control = byte < 0x20 || byte == 0x7f;  // Such a byte is written like \u0001.
    bytes += is_control ? 6 : byte == '"' || byte == '\\' || byte == '/' ? 2 : 1;
  }
  return bytes;
}

// Adds the value on top of the stack to a text of so many bytes, and charges its work and its
// memory. A table that stands in another many times counts each time.
void charge_json(lua_State* state, int depth, size_t& bytes) {
  constexpr int kDepthMax = 1000;  // The library refuses deeper nesting.
  constexpr uint64_t kWorkOfValue = 20;
  // One element of a sparse array can bring so many bytes of nulls.
  constexpr size_t kGapBytesMax = 50;
  const size_t before = std::exchange(bytes, bytes + json_bytes_of_top(state) + 1);
  charge(state, kWorkOfValue + bytes - before);
  Sandbox::of(state).reserve(bytes, kCopiesOfJson * bytes);
  if (!lua_istable(state, -1)) return;
  if (depth > kDepthMax) raise_words(state, "Cannot serialise, excessive nesting (1001)");
  luaL_checkstack(state, 4, nullptr);
  lua_Number place = 0;
  for (lua_pushnil(state); lua_next(state, -2) != 0;) {
    charge_json(state, depth + 1, bytes);
    lua_pop(state, 1);
    if (lua_type(state, -1) == LUA_TSTRING) {
      charge_json(state, depth + 1, bytes);
    } else if (lua_tonumber(state, -1) != ++place) {
      bytes += kGapBytesMax;
    }
  }
}

int call_json(lua_State* state, std::span<char> input) {
  lua_pushvalue(state, lua_upvalueindex(1));
  lua_insert(state, 1);
  Sandbox::of(state).begin_shield(input);
  const bool is_done = lua_pcall(state, lua_gettop(state) - 1, 1, 0) == 0;
  Sandbox::of(state).end_shield();
  if (is_done) return 1;
  luaL_where(state, 1);
  lua_insert(state, -2);
  if (lua_isstring(state, -1) != 0) lua_concat(state, 2);
  raise_top(state);
}

int guard_encode(lua_State* state) {
  luaL_argcheck(state, lua_gettop(state) == 1, 1, "expected 1 argument");
  size_t bytes = 0;
  charge_json(state, 1, bytes);
  return call_json(state, {});
}

int guard_decode(lua_State* state) {
  luaL_argcheck(state, lua_gettop(state) == 1, 1, "expected 1 argument");
  const std::string_view text = text_argument(state, 1);
  charge(state, text.size());
  // The library's buffer must fit the longest string that the text could contain.
  Sandbox::of(state).reserve(0, text.size());
  // The input is overwritten only at a limit, after which the script does not go on.
  return call_json(state, {const_cast<char*>(text.data()), text.size()});
}

// Opens cjson without its settings, which could lift the limits.
int open_cjson(lua_State* state) {
  luaopen_cjson(state);
  // A buffer that the library kept would lie outside the snapshot.
  lua_getfield(state, -1, "encode_keep_buffer");
  lua_pushboolean(state, 0);
  lua_call(state, 1, 0);
  lua_newtable(state);
  for (const char* const name : {"encode", "decode", "null", "_NAME", "_VERSION"}) {
    lua_getfield(state, -2, name);
    lua_setfield(state, -2, name);
  }
  set_lacking(
      state, "cjson",
      {"decode_invalid_numbers", "decode_max_depth", "encode_invalid_numbers", "encode_keep_buffer",
       "encode_max_depth", "encode_number_precision", "encode_sparse_array", "new"});
  put_guard(state, "encode", guard_encode);
  put_guard(state, "decode", guard_decode);
  return 1;
}

// ---- Globals

void open_global(lua_State* state, const char* name, lua_CFunction open) {
  lua_pushcfunction(state, open);
  lua_call(state, 0, 1);
  lua_setglobal(state, name);
}

int miss_global(lua_State* state) {
  return luaL_error(state, "Script attempted to access nonexistent global variable '%s'",
                    luaL_checkstring(state, 2));
}

// Pushes the _G of scripts.
void push_environment(lua_State* state) {
  lua_newtable(state);
  lua_newtable(state);
  lua_pushvalue(state, LUA_GLOBALSINDEX);
  lua_setfield(state, -2, "__index");
  set_function(state, "__newindex", refuse_global);
  // getmetatable() shows this table, since the real metatable would lead to the globals.
  lua_newtable(state);
  set_function(state, "__index", miss_global);
  lua_setfield(state, -2, "__metatable");
  lua_setmetatable(state, -2);
}

}  // namespace

void set_lacking(lua_State* state, const char* library, std::initializer_list<const char*> names) {
  const lua_CFunction end = [](lua_State* inner) -> int {
    Sandbox::of(inner).end_at_limit(lua_tostring(inner, lua_upvalueindex(1)));
  };
  for (const char* const name : names) {
    lua_pushfstring(state, "ERR the scripts of torc cannot call %s.%s, and nothing is written",
                    library, name);
    lua_pushcclosure(state, end, 1);
    lua_setfield(state, -2, name);
  }
}

void open_libraries(lua_State* state) {
  lua_pushcfunction(state, luaopen_base);
  lua_call(state, 0, 0);
  push_environment(state);
  lua_setglobal(state, "_G");
  open_global(state, "string", open_string);
  open_global(state, "table", open_table);
  open_global(state, "math", open_math);
  open_global(state, "os", open_os);
  open_global(state, "coroutine", open_coroutine);
  open_global(state, "bit", open_bit);
  open_global(state, "cjson", open_cjson);
  open_global(state, "cmsgpack", open_cmsgpack);
  open_global(state, "struct", open_struct);

  lua_pushvalue(state, LUA_GLOBALSINDEX);
  remove_fields(state, {"dofile", "getfenv", "loadfile", "newproxy", "print", "setfenv"});
  set_lacking(state, "_G",
              {"load", "loadstring", "__redis__err__handler", "__server__err__handler"});
  put_guard(state, "collectgarbage", guard_collectgarbage);
  put_guard(state, "tonumber", guard_tonumber);
  put_guard(state, "unpack", guard_unpack);
  put_guard(state, "rawget", guard_raw_read);
  put_guard(state, "rawset", guard_raw_write);
  lua_getglobal(state, "next");
  lua_getglobal(state, "_G");
  lua_pushvalue(state, LUA_GLOBALSINDEX);
  put_guard(state, "next", guard_raw_read);
  lua_pop(state, 1);
  lua_getglobal(state, "next");
  lua_pushcclosure(state, begin_pairs, 3);
  lua_setglobal(state, "pairs");
  set_function(state, "pcall", protected_call);
  set_function(state, "xpcall", protected_call_with_handler);
  lua_newtable(state);
  set_function(state, "__index", miss_global);
  lua_setmetatable(state, -2);
  lua_pop(state, 1);
  lua_getglobal(state, "_G");
}

}  // namespace torc::node::lua

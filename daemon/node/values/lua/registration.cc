#include "daemon/node/values/lua/registration.h"

#include <algorithm>
#include <set>
#include <utility>

#include "daemon/node/values/lua/compiler.h"
#include "daemon/node/values/lua/script.h"
#include "daemon/node/values/script_record.h"
#include "daemon/node/values/words.h"

namespace torc::node::lua {
namespace {

// These are keys in Lua's registry.
constexpr const char* kLoadGlobals = "globals of a load";
constexpr const char* kRegistered = "registered functions";

// A registered function is an array with these slots.
enum Slot : uint8_t { kName = 1, kCallback, kDescription, kFlags };

[[noreturn]] void refuse_registration(lua_State* state, const char* words) {
  lua_pushstring(state, words);
  raise_top(state);
}

// Returns true if the top of the stack is this word, in any case. REQUIRES: `word` is in lower
// case.
bool top_is(lua_State* state, std::string_view word) {
  const std::string_view text = text_at(state, -1);
  return text.size() == word.size() && lower_case(text) == word;
}

// Replaces the table of flags on top of the stack by their bits.
void pack_flags(lua_State* state) {
  lua_Integer bits = 0;
  for (int i = 1; lua_rawgeti(state, -1, i), !lua_isnil(state, -1); ++i) {
    charge(state, 10);
    const auto* const flag = std::ranges::find_if(
        kScriptFlags, [state](std::string_view name) { return top_is(state, name); });
    if (flag == kScriptFlags.end()) refuse_registration(state, "unknown flag given");
    bits |= 1 << (flag - kScriptFlags.begin());
    lua_pop(state, 1);
  }
  lua_pop(state, 2);
  lua_pushinteger(state, bits);
}

// Returns the slot for the named argument whose key is on top of the stack, above its value.
Slot slot_of_argument(lua_State* state) {
  const auto is = [state](std::string_view key, bool fits, const char* complaint) {
    if (!top_is(state, key)) return false;
    if (!fits) refuse_registration(state, complaint);
    return true;
  };
  const bool is_text = lua_isstring(state, -2) != 0;
  if (lua_isstring(state, -1) == 0) {
    refuse_registration(state,
                        "named argument key given to server.register_function is not a string");
  }
  if (is("function_name", is_text,
         "function_name argument given to server.register_function must be a string"))
    return kName;
  if (is("description", is_text,
         "description argument given to server.register_function must be a string"))
    return kDescription;
  if (is("callback", lua_isfunction(state, -2),
         "callback argument given to server.register_function must be a function"))
    return kCallback;
  if (is("flags", lua_istable(state, -2),
         "flags argument to server.register_function must be a table representing function flags"))
    return kFlags;
  refuse_registration(state, "unknown argument given to server.register_function");
}

// Copies the named arguments from the table at index 1 of the stack into the array at index 2.
void take_named_arguments(lua_State* state) {
  if (!lua_istable(state, 1)) {
    refuse_registration(state,
                        "calling server.register_function with a single argument is only "
                        "applicable to Lua table (representing named arguments).");
  }
  for (lua_pushnil(state); lua_next(state, 1) != 0;) {
    lua_pushvalue(state, -2);
    const Slot slot = slot_of_argument(state);
    lua_pop(state, 1);
    // text_at() turns a number into a text.
    slot == kFlags ? pack_flags(state) : void(text_at(state, -1));
    lua_rawseti(state, 2, slot);
  }
  lua_rawgeti(state, 2, kCallback);
  lua_rawgeti(state, 2, kName);
  if (lua_isnil(state, -1))
    refuse_registration(state, "server.register_function must get a function name argument");
  if (lua_isnil(state, -2))
    refuse_registration(state, "server.register_function must get a callback argument");
  lua_pop(state, 2);
}

int register_function(lua_State* state) {
  const int count = lua_gettop(state);
  lua_getfield(state, LUA_REGISTRYINDEX, kRegistered);
  if (lua_isnil(state, -1)) {
    refuse_registration(state,
                        "server.register_function can only be called on FUNCTION LOAD command");
  }
  lua_pop(state, 1);
  lua_createtable(state, kFlags, 0);
  if (count == 1) {
    take_named_arguments(state);
  } else if (count != 2) {
    refuse_registration(state, "wrong number of arguments to server.register_function");
  } else if (lua_tostring(state, 1) == nullptr) {
    refuse_registration(state, "first argument to server.register_function must be a string");
  } else if (!lua_isfunction(state, 2)) {
    refuse_registration(state, "second argument to server.register_function must be a function");
  } else {
    lua_insert(state, 1);
    lua_rawseti(state, 1, kCallback);
    lua_rawseti(state, 1, kName);
  }
  lua_getfield(state, LUA_REGISTRYINDEX, kRegistered);
  lua_insert(state, -2);
  lua_rawseti(state, -2, static_cast<int>(lua_objlen(state, -2)) + 1);
  return 0;
}

// Pushes a new table in which a missing name is an error, as it is among the globals.
void push_strict_table(lua_State* state) {
  lua_newtable(state);
  lua_getmetatable(state, LUA_GLOBALSINDEX);
  lua_setmetatable(state, -2);
}

}  // namespace

void open_registration(lua_State* state) {
  push_strict_table(state);
  push_strict_table(state);
  lua_getglobal(state, "redis");
  for (const char* const name :
       {"log", "LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING", "SERVER_NAME",
        "REDIS_VERSION", "REDIS_VERSION_NUM", "VALKEY_VERSION", "VALKEY_VERSION_NUM"}) {
    lua_getfield(state, -1, name);
    lua_setfield(state, -3, name);
  }
  lua_pop(state, 1);
  set_function(state, "register_function", register_function);
  lua_pushvalue(state, -1);
  lua_setfield(state, -3, "redis");
  lua_setfield(state, -2, "server");
  lua_setfield(state, LUA_REGISTRYINDEX, kLoadGlobals);
}

void register_functions(lua_State* state) {
  const int library = lua_gettop(state);
  // This is the metatable of the environment, which the functions inherit.
  const int metatable = library + 2;
  lua_newtable(state);
  lua_setfield(state, LUA_REGISTRYINDEX, kRegistered);
  lua_getfenv(state, library);
  lua_getmetatable(state, -1);
  lua_getfield(state, LUA_REGISTRYINDEX, kLoadGlobals);
  lua_setfield(state, metatable, "__index");
  lua_pushvalue(state, library);
  lua_call(state, 0, 0);
  lua_pushvalue(state, LUA_GLOBALSINDEX);
  lua_setfield(state, metatable, "__index");
  lua_settop(state, library - 1);
  lua_getfield(state, LUA_REGISTRYINDEX, kRegistered);
  lua_pushnil(state);
  lua_setfield(state, LUA_REGISTRYINDEX, kRegistered);
}

void pick_function(lua_State* state, std::string_view name) {
  const int all = lua_gettop(state);
  for (int i = 1; lua_rawgeti(state, all, i), !lua_isnil(state, -1); ++i) {
    lua_rawgeti(state, -1, kName);
    if (top_is(state, name)) {
      lua_rawgeti(state, -2, kFlags);
      lua_rawgeti(state, -3, kCallback);
      lua_replace(state, all);
      lua_replace(state, all + 1);
      return lua_settop(state, all + 1);
    }
    lua_settop(state, all);
  }
  refuse_registration(state, "Function not found");
}

std::expected<pb::Library, std::string> describe_functions(lua_State* state) {
  const int all = lua_gettop(state);
  const auto count = static_cast<int>(lua_objlen(state, all));
  if (count == 0) return std::unexpected("ERR No functions registered");
  pb::Library library;
  std::set<std::string> names;
  size_t bytes = 0;
  for (int i = 1; i <= count; ++i) {
    lua_rawgeti(state, all, i);
    for (const Slot slot : {kName, kDescription, kFlags}) lua_rawgeti(state, all + 1, slot);
    const std::string_view name = text_at(state, -3);
    const std::string_view description = text_at(state, -2);
    // The total size needs a limit, since many functions can share one long text.
    bytes += name.size() + description.size();
    if (bytes > kScriptBytesMax || std::cmp_greater(i, kFunctionsMax))
      return std::unexpected(kTooManyFunctions);
    if (!is_plain_name(name)) return std::unexpected(std::string("ERR Function") + kNamesRule);
    if (!names.insert(lower_case(name)).second)
      return std::unexpected("ERR Function already exists in the library");
    pb::Library::Function& function = *library.add_functions();
    function.set_name(std::string(name));
    if (!lua_isnil(state, -2)) function.set_description(std::string(description));
    function.set_flags(static_cast<uint32_t>(lua_tointeger(state, -1)));
    lua_settop(state, all);
  }
  return library;
}

}  // namespace torc::node::lua

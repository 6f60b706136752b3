// Sandbox: one run of a script in a snapshot's state. It counts the script's work and memory. At a
// limit, an error that no pcall can catch ends the script. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <lua.hpp>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "daemon/node/values/keyspace.h"
#include "daemon/node/values/lua/snapshot.h"

namespace torc::node::lua {

constexpr size_t kMemoryBytesMax = 128 << 20;
// After so much work other scripts have their turn.
constexpr uint64_t kWorkOfTurn = 1'000'000;
constexpr size_t kErrorBytesMax = 4096;
constexpr const char* kChunkName = "@user_script";
constexpr const char* kLibraryChunkName = "@user_function";

class Sandbox {
 public:
  // The script adds its work to `work`, and may add up to `work_max`. Time counts as work too,
  // since one instruction can go through a long string or table. With a `waiter` the script takes
  // turns with others, and if there is a clock, only its time is limited. `random` is the state of
  // next_random(); it and `owner` are kept for the functions that the script calls.
  Sandbox(Snapshot& snapshot, uint64_t& work, uint64_t work_max = kWorkMax,
          uint64_t* random = nullptr, void* owner = nullptr, const Image& image = {},
          Waiter* waiter = nullptr);
  ~Sandbox();
  Sandbox(const Sandbox&) = delete;
  Sandbox& operator=(const Sandbox&) = delete;

  static Sandbox& of(lua_State* state);
  lua_State* state() const { return state_; }
  uint64_t& random() { return *random_; }
  void* owner() const { return owner_; }
  size_t bytes() const { return bytes_; }
  // Returns the time so far, estimated from instructions and charges. It uses no clock, so a script
  // that is run again takes the same path.
  double counted_seconds() const;

  // Counts work. Raises an error if that is too much, or if a limit was met before.
  void charge(uint64_t work);
  // Called before the buffers of the script's commands and of its reply grow to this size. Raises
  // an error if there is no memory for them.
  void reserve_buffers(size_t bytes);
  // Called before a library takes `outside_bytes` to make a Lua value of `lua_bytes`. Raises an
  // error if there is no memory for that.
  void reserve(size_t lua_bytes, size_t outside_bytes);
  // The script gets more time for each of its keys.
  void set_keys(size_t keys) { keys_ = keys; }
  // Counts the time so far, and lets other scripts have their turn. Returns false if a limit is
  // met.
  bool may_go_on();
  // Ends the script at a limit, or with any other error that Redis cannot give. The first such
  // error is the one that is reported.
  [[noreturn]] void end_at_limit(const char* error);
  // Returns the error for the client, or null while no limit has been met.
  const char* limit_met() const { return limit_met_; }

  // Shields a library that would leak its own memory if an allocation failed. No allocation fails
  // until end_shield(), which raises an error if a limit was met meanwhile. At a limit, `input` is
  // filled with zeros, so that the library gives up by itself.
  void begin_shield(std::span<char> input) { shielded_input_ = input; }
  void end_shield();

 private:
  static void check_limits(lua_State* state, lua_Debug* where);
  static void* allocate(void* sandbox, void* block, size_t before, size_t after);

  bool is_timed() const { return waiter_ != nullptr && thread_time_ns != nullptr; }
  bool has_room_for(size_t lua_bytes, size_t outside_bytes = 0) const;

  struct Timing {
    uint64_t ns = 0;
    uint64_t work = 0;
  };

  Snapshot& snapshot_;
  uint64_t& work_;
  Waiter* const waiter_;
  const uint64_t work_limit_;
  // The clock is first read at the first check, so a short script needs no system call.
  std::optional<Timing> first_timing_;
  uint64_t timed_at_ = work_;  // The work had this value when the time was last counted.
  uint64_t ns_ = 0;            // This much time has passed between the first timing and the last.
  Timing turn_began_{0, work_};
  uint64_t counted_work_ = 0;  // This counts only instructions and charges, and no time.
  uint64_t* const random_;
  void* const owner_;
  size_t bytes_;
  size_t buffer_bytes_ = 0;
  size_t keys_ = 0;
  std::optional<std::span<char>> shielded_input_;
  const char* limit_met_ = nullptr;
  std::string given_error_;  // This keeps the text that end_at_limit() was given.
  lua_State* const state_;
};

inline void charge(lua_State* state, uint64_t work) {
  Sandbox::of(state).charge(work);
}

// Raises the value on top of the stack.
[[noreturn]] inline void raise_top(lua_State* state) {
  lua_error(state);
  __builtin_unreachable();
}
// Raises an error with these words, prefixed by the position in the script.
[[noreturn]] inline void raise_words(lua_State* state, const char* words) {
  luaL_error(state, "%s", words);
  __builtin_unreachable();
}

inline void push_text(lua_State* state, std::string_view text) {
  lua_pushlstring(state, text.empty() ? "" : text.data(), text.size());
}
// Returns the text of a string or a number, and an empty text for any other value.
inline std::string_view text_at(lua_State* state, int index) {
  size_t size = 0;
  const char* const bytes = lua_tolstring(state, index, &size);
  return bytes != nullptr ? std::string_view(bytes, size) : std::string_view();
}
inline std::string_view text_argument(lua_State* state, int index) {
  size_t size = 0;
  const char* const bytes = luaL_checklstring(state, index, &size);
  return {bytes, size};
}
// Sets a field of the table on top of the stack.
inline void set_function(lua_State* state, const char* name, lua_CFunction function) {
  lua_pushcfunction(state, function);
  lua_setfield(state, -2, name);
}
inline void set_text(lua_State* state, const char* name, std::string_view text) {
  push_text(state, text);
  lua_setfield(state, -2, name);
}

}  // namespace torc::node::lua

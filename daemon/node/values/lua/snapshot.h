// Snapshot: a Lua state that can be put back to what it was when it was new. All of that state lies
// in one arena, so copying those bytes back undoes whatever a script has done: to globals,
// libraries and metatables, to the collector, and to the table of strings. For one thread.
#pragma once

#include <cstddef>
#include <lua.hpp>
#include <vector>

namespace torc::node::lua {

using Image = std::vector<std::byte>;  // of the beginning of an arena

class Snapshot {
 public:
  // `prepare` fills the new state and its stack. It must leave nothing there that owns other
  // memory than Lua's.
  explicit Snapshot(void (*prepare)(lua_State*));
  Snapshot(const Snapshot&) = delete;
  Snapshot& operator=(const Snapshot&) = delete;

  // The state as it was prepared, or as `image` has it. It calls `allocate` from now on. REQUIRES:
  // it is not open; the image is empty, or of this snapshot.
  lua_State* open(lua_Alloc allocate, void* owner, const Image& image);
  // Of the state as it is now; empty if that has outgrown the arena.
  Image capture() const;
  void close();

  // For that `allocate`, with the meaning of lua_Alloc. A short script finds all it needs in the
  // arena, where nothing is freed; the rest comes from malloc.
  void* reallocate(void* block, size_t before, size_t after);

  size_t bytes() const { return image_.size(); }

 private:
  bool is_in_arena(const void* block) const;

  std::vector<std::byte> arena_;
  size_t used_ = 0;
  bool has_overflowed_ = false;
  bool is_open_ = false;
  Image image_;
  lua_State* state_ = nullptr;
};

}  // namespace torc::node::lua

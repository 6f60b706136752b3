// Snapshot: a Lua state that can be put back to what it was when it was new. All of that state lies
// in one arena, so copying those bytes back undoes whatever a script has done: to globals,
// libraries and metatables, to the collector, and to the table of strings. For one thread.
#pragma once

#include <cstddef>
#include <lua.hpp>
#include <vector>

namespace torc::node::lua {

using Image = std::vector<std::byte>;  // An image is a copy of the used part of an arena.

class Snapshot {
 public:
  // `prepare` fills the new state and its stack. It must leave nothing there that owns memory
  // outside of Lua's.
  explicit Snapshot(void (*prepare)(lua_State*));
  Snapshot(const Snapshot&) = delete;
  Snapshot& operator=(const Snapshot&) = delete;

  // Returns the state as it was prepared, or as `image` has it. The state calls `allocate` from now
  // on. REQUIRES: the snapshot is not open; the image is empty, or comes from this snapshot.
  lua_State* open(lua_Alloc allocate, void* owner, const Image& image);
  // Returns an image of the present state, which is empty if the state has outgrown the arena.
  Image capture() const;
  void close();

  // The function `allocate` passes its calls on to this one, which has the contract of lua_Alloc. A
  // short script gets all its memory from the arena, where nothing is freed. The rest comes from
  // malloc.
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

#include "daemon/node/values/lua/snapshot.h"

#include <algorithm>
#include <cassert>
#include <cstdlib>
#include <cstring>
#include <functional>

namespace torc::node::lua {
namespace {

constexpr size_t kArenaBytes = 512 << 10;
constexpr size_t kAlignment = alignof(std::max_align_t);

}  // namespace

Snapshot::Snapshot(void (*prepare)(lua_State*)) : arena_(kArenaBytes) {
  const auto allocate = [](void* self, void* block, size_t before, size_t after) {
    return static_cast<Snapshot*>(self)->reallocate(block, before, after);
  };
  state_ = lua_newstate(allocate, this);
  prepare(state_);
  // After a full collection, the next one is so far off that a short script needs none.
  lua_gc(state_, LUA_GCCOLLECT, 0);
  if (has_overflowed_) std::abort();  // The libraries must fit into the arena.
  image_ = capture();
}

Image Snapshot::capture() const {
  return has_overflowed_ ? Image() : Image(arena_.data(), arena_.data() + used_);
}

lua_State* Snapshot::open(lua_Alloc allocate, void* owner, const Image& image) {
  assert(!is_open_);
  is_open_ = true;
  const Image& opened = image.empty() ? image_ : image;
  std::memcpy(arena_.data(), opened.data(), opened.size());  // ranges::copy would go byte by byte.
  used_ = opened.size();
  lua_setallocf(state_, allocate, owner);
  return state_;
}

void Snapshot::close() {
  // Only Lua knows which blocks it has outside the arena, so it has to free them.
  if (has_overflowed_) lua_close(state_);
  has_overflowed_ = is_open_ = false;
}

void* Snapshot::reallocate(void* block, size_t before, size_t after) {
  if (block != nullptr && !is_in_arena(block)) {
    if (after > 0) return std::realloc(block, after);
    std::free(block);
    return nullptr;
  }
  if (after <= before) return after > 0 ? block : nullptr;
  void* larger = nullptr;
  if (after <= kArenaBytes - used_) {
    larger = &arena_[used_];
    used_ += (after + kAlignment - 1) / kAlignment * kAlignment;
  } else {
    larger = std::malloc(after);
    has_overflowed_ = true;
  }
  if (larger != nullptr && block != nullptr) std::memcpy(larger, block, before);
  return larger;
}

bool Snapshot::is_in_arena(const void* block) const {
  const std::less<const void*> is_below;
  return !is_below(block, arena_.data()) && is_below(block, arena_.data() + kArenaBytes);
}

}  // namespace torc::node::lua

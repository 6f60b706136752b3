#include "daemon/node/values/lua/sandbox.h"

#include <cstdlib>

#include "daemon/node/values/keyspace.h"

namespace torc::node::lua {
namespace {

constexpr int kInstructionsPerLook = 500;
constexpr uint64_t kWorkOfAllocation = 8;

constexpr const char* kTooLong =
    "ERR the script takes more than 25 million instructions, and nothing is written";
constexpr const char* kTooLarge =
    "ERR the script needs more than 64 MiB of memory, and nothing is written";
static_assert(kWorkMax == 25'000'000 && kMemoryBytesMax == 64 << 20, "as the errors say");

}  // namespace

Sandbox::Sandbox(uint64_t& work, uint64_t& random)
    : work_(work), random_(random), state_(lua_newstate(allocate, this)) {
  is_reserved_ = false;
  if (state_ == nullptr) std::abort();  // as for any allocation that fails
  const auto look = [](lua_State* state, lua_Debug*) { lua::charge(state, kInstructionsPerLook); };
  lua_sethook(state_, look, LUA_MASKCOUNT, kInstructionsPerLook);
}

Sandbox::~Sandbox() {
  is_reserved_ = true;
  lua_close(state_);
}

Sandbox& Sandbox::of(lua_State* state) {
  void* sandbox = nullptr;
  lua_getallocf(state, &sandbox);
  return *static_cast<Sandbox*>(sandbox);
}

void* Sandbox::allocate(void* sandbox, void* block, size_t before, size_t after) {
  Sandbox& self = *static_cast<Sandbox*>(sandbox);
  if (after > before) {
    const bool fits = after <= kMemoryBytesMax && self.bytes_ + after - before <= kMemoryBytesMax;
    self.work_ += fits ? kWorkOfAllocation + (after - before) / kBytesPerWork : 0;
    if (!self.is_reserved_ && (!fits || self.work_ > kWorkMax)) {
      if (self.limit_met_ == nullptr) self.limit_met_ = fits ? kTooLong : kTooLarge;
      return nullptr;
    }
  }
  self.bytes_ += after - before;
  if (after > 0) return std::realloc(block, after);
  std::free(block);
  return nullptr;
}

void Sandbox::charge(uint64_t work) {
  work_ += work;
  if (work_ > kWorkMax || limit_met_ != nullptr) end_at_limit(kTooLong);
}

void Sandbox::end_at_limit(const char* error) {
  if (limit_met_ == nullptr) limit_met_ = error;
  lua_pushnil(state_);
  raise_top(state_);
}

void Sandbox::reserve(size_t bytes) {
  if (bytes_ + bytes > 2 * kMemoryBytesMax) end_at_limit(kTooLarge);
  is_reserved_ = true;
}

}  // namespace torc::node::lua

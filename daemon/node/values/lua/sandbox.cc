#include "daemon/node/values/lua/sandbox.h"

#include <algorithm>
#include <utility>

#include "daemon/node/values/keyspace.h"

namespace torc::node::lua {
namespace {

constexpr int kInstructionsPerLook = 1000;
// With larger blocks there are fewer: each instruction could go through one.
constexpr size_t kBytesPerLook = 16 << 20;
constexpr uint64_t kNsPerWork = 20;
constexpr uint64_t kWorkPerTiming = 20'000;  // of the libraries
constexpr uint64_t kWorkOfAllocation = 8;

constexpr const char* kTooLong =
    "ERR the script takes more than 25 million instructions or 0.5 s, and nothing is written";
constexpr const char* kTooLarge =
    "ERR the script needs more than 64 MiB of memory, and nothing is written";
static_assert(kWorkMax == 25'000'000 && kNsPerWork == 20 && kMemoryBytesMax == 64 << 20,
              "as the errors say");

}  // namespace

Sandbox::Sandbox(Snapshot& snapshot, uint64_t& work, uint64_t work_max, uint64_t* random,
                 void* owner, const Image& image)
    : snapshot_(snapshot),
      work_(work),
      work_limit_(work + work_max),
      random_(random),
      owner_(owner),
      bytes_(std::max(snapshot.bytes(), image.size())),
      state_(snapshot.open(allocate, this, image)) {
  work_ += kInstructionsPerLook;  // those behind the last look
  lua_sethook(state_, look, LUA_MASKCOUNT, kInstructionsPerLook);
}

void Sandbox::look(lua_State* state, lua_Debug* /*where*/) {
  Sandbox& self = of(state);
  self.work_ += static_cast<uint64_t>(lua_gethookcount(state));
  if (!self.may_go_on()) self.end_at_limit(kTooLong);
}

bool Sandbox::may_go_on() {
  if (thread_time_ns != nullptr) {
    const uint64_t now_ns = thread_time_ns();
    if (!first_timing_) first_timing_ = Timing{now_ns, work_};
    work_ = std::max(work_, first_timing_->work + (now_ns - first_timing_->ns) / kNsPerWork);
  }
  timed_at_ = work_;
  if (work_ > work_limit_ && limit_met_ == nullptr) limit_met_ = kTooLong;
  return limit_met_ == nullptr;
}

Sandbox::~Sandbox() {
  snapshot_.close();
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
    if (!fits || self.work_ > self.work_limit_) {
      if (self.limit_met_ == nullptr) self.limit_met_ = fits ? kTooLong : kTooLarge;
      if (!self.shielded_input_) return nullptr;
      std::ranges::fill(std::exchange(*self.shielded_input_, {}), '\0');
    }
    if (const auto count = static_cast<int>(std::max<size_t>(kBytesPerLook / after, 16));
        count < lua_gethookcount(self.state_)) {
      lua_sethook(self.state_, look, LUA_MASKCOUNT, count);
    }
  }
  self.bytes_ += after - before;
  return self.snapshot_.reallocate(block, before, after);
}

void Sandbox::charge(uint64_t work) {
  work_ += work;
  if (limit_met_ != nullptr || (work_ - timed_at_ > kWorkPerTiming && !may_go_on()))
    end_at_limit(kTooLong);
}

void Sandbox::end_at_limit(const char* error) {
  if (limit_met_ == nullptr) limit_met_ = given_error_.assign(error).c_str();
  lua_pushnil(state_);
  raise_top(state_);
}

void Sandbox::end_shield() {
  shielded_input_.reset();
  charge(0);
}

}  // namespace torc::node::lua

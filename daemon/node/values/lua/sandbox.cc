#include "daemon/node/values/lua/sandbox.h"

#include <algorithm>
#include <utility>

#include "daemon/node/values/keyspace.h"

namespace torc::node::lua {
namespace {

constexpr int kInstructionsPerCheck = 1000;
// The limits are checked more often once there are large blocks, since each instruction could go
// through a whole block.
constexpr size_t kBytesPerCheck = 16 << 20;
constexpr uint64_t kNsPerWork = 20;
constexpr uint64_t kWorkPerTiming = 20'000;  // The time is read after so much charged work.
constexpr uint64_t kWorkOfAllocation = 8;
constexpr uint64_t kScriptNsMax = 5'000'000'000;
// A script gets this much more time for each key, since reaching a key takes longer than in Redis.
constexpr uint64_t kNsPerKey = 20'000;
constexpr uint64_t kNsOfTurn = 10'000'000;

constexpr const char* kTooLong =
    "TOOBIG the script takes more than 25 million instructions or 0.5 s, and nothing is written";
constexpr const char* kOutOfTime =
    "TOOBIG the script takes more than 5 s of CPU, and nothing is written";
constexpr const char* kTooLarge =
    "TOOBIG the script needs more than 128 MiB of memory, and nothing is written";
static_assert(kWorkMax == 25'000'000 && kNsPerWork == 20 && kMemoryBytesMax == 128 << 20,
              "as the errors say");

}  // namespace

Sandbox::Sandbox(Snapshot& snapshot, uint64_t& work, uint64_t work_max, uint64_t* random,
                 void* owner, const Image& image, Waiter* waiter)
    : snapshot_(snapshot),
      work_(work),
      waiter_(waiter),
      work_limit_(is_timed() ? UINT64_MAX : work + work_max),
      random_(random),
      owner_(owner),
      bytes_(std::max(snapshot.bytes(), image.size())),
      state_(snapshot.open(allocate, this, image)) {
  work_ += kInstructionsPerCheck;  // The instructions after the last check are charged in advance.
  lua_sethook(state_, check_limits, LUA_MASKCOUNT, kInstructionsPerCheck);
}

void Sandbox::check_limits(lua_State* state, lua_Debug* /*where*/) {
  Sandbox& self = of(state);
  const auto instructions = static_cast<uint64_t>(lua_gethookcount(state));
  self.work_ += instructions;
  self.counted_work_ += instructions;
  if (!self.may_go_on()) self.end_at_limit(kTooLong);
}

double Sandbox::counted_seconds() const {
  return static_cast<double>(counted_work_ * kNsPerWork) / 1e9;
}

bool Sandbox::may_go_on() {
  if (thread_time_ns != nullptr) {
    const uint64_t now_ns = thread_time_ns() - (waiter_ != nullptr ? waiter_->waited_ns : 0);
    if (!first_timing_) first_timing_ = Timing{now_ns, work_};
    ns_ = now_ns - first_timing_->ns;
    work_ = std::max(work_, first_timing_->work + ns_ / kNsPerWork);
  }
  timed_at_ = work_;
  if (limit_met_ != nullptr) return false;
  if (work_ > work_limit_ || ns_ > kScriptNsMax + keys_ * kNsPerKey) {
    limit_met_ = is_timed() ? kOutOfTime : kTooLong;
  } else if (is_timed() ? ns_ - turn_began_.ns > kNsOfTurn
                        : waiter_ != nullptr && work_ - turn_began_.work > kWorkOfTurn) {
    turn_began_ = {ns_, work_};
    if (!waiter_->await_turn()) limit_met_ = kTooLong;
  }
  return limit_met_ == nullptr;
}

bool Sandbox::has_room_for(size_t lua_bytes, size_t outside_bytes) const {
  if (lua_bytes > kMemoryBytesMax) return false;
  if (waiter_ == nullptr) return true;
  waiter_->footprint.script_bytes = lua_bytes + buffer_bytes_;
  return waiter_->await_room(outside_bytes);
}

void Sandbox::reserve_buffers(size_t bytes) {
  buffer_bytes_ = bytes;
  reserve(0, 0);
}

void Sandbox::reserve(size_t lua_bytes, size_t outside_bytes) {
  if (!has_room_for(bytes_ + lua_bytes, outside_bytes)) end_at_limit(kTooLarge);
}

Sandbox::~Sandbox() {
  // A script that has used all its time is the last one of its batch, but must leave some work for
  // the rest of its transaction.
  static_assert(2 * kWorkMax < kAllWorkMax);
  if (is_timed() && first_timing_)
    work_ = std::min(work_, first_timing_->work + kWorkMax + ns_ / (kScriptNsMax / kWorkMax));
  snapshot_.close();
  if (waiter_ != nullptr) waiter_->footprint.script_bytes = 0;
}

Sandbox& Sandbox::of(lua_State* state) {
  void* sandbox = nullptr;
  lua_getallocf(state, &sandbox);
  return *static_cast<Sandbox*>(sandbox);
}

void* Sandbox::allocate(void* sandbox, void* block, size_t before, size_t after) {
  Sandbox& self = *static_cast<Sandbox*>(sandbox);
  if (after > before) {
    const bool fits = after <= kMemoryBytesMax && self.has_room_for(self.bytes_ + after - before);
    self.work_ += fits ? kWorkOfAllocation + (after - before) / kBytesPerWork : 0;
    if (!fits || self.work_ > self.work_limit_) {
      if (self.limit_met_ == nullptr) self.limit_met_ = fits ? kTooLong : kTooLarge;
      if (!self.shielded_input_) return nullptr;
      std::ranges::fill(std::exchange(*self.shielded_input_, {}), '\0');
    }
    if (const auto count = static_cast<int>(std::max<size_t>(kBytesPerCheck / after, 16));
        count < lua_gethookcount(self.state_)) {
      lua_sethook(self.state_, check_limits, LUA_MASKCOUNT, count);
    }
  }
  self.bytes_ += after - before;
  return self.snapshot_.reallocate(block, before, after);
}

void Sandbox::charge(uint64_t work) {
  // Such work is refused in advance, since no clock could stop it once it has begun.
  if (work > kAllWorkMax && is_timed()) end_at_limit(kOutOfTime);
  work_ += work;
  counted_work_ += work;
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

#include "daemon/node/base/runtime/fiber.h"

#include <sys/mman.h>
#include <ucontext.h>

#include <cassert>
#include <cstddef>
#include <cstdlib>
#include <utility>

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#endif
#ifdef __SANITIZE_THREAD__
#include <sanitizer/tsan_interface.h>
#endif

namespace torc::node {
namespace {

// One side of a switch, and what the sanitizers have to know of it.
struct FiberContext {
  ucontext_t registers{};
  const void* bottom = nullptr;
  size_t bytes = 0;
  void* thread_sanitizer = nullptr;
};

// Not swapcontext(), of which ASan warns. `is_last`: nothing switches back.
[[gnu::noinline]] void switch_fiber(FiberContext& from, FiberContext& to,
                                    [[maybe_unused]] bool is_last = false) {
  volatile bool is_back = false;
  [[maybe_unused]] void* fake_stack = nullptr;
  getcontext(&from.registers);
  if (!is_back) {
    is_back = true;
#ifdef __SANITIZE_ADDRESS__
    __sanitizer_start_switch_fiber(is_last ? nullptr : &fake_stack, to.bottom, to.bytes);
#endif
#ifdef __SANITIZE_THREAD__
    from.thread_sanitizer = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(to.thread_sanitizer, 0);
#endif
    setcontext(&to.registers);
  }
#ifdef __SANITIZE_ADDRESS__
  __sanitizer_finish_switch_fiber(fake_stack, &to.bottom, &to.bytes);
#endif
}

thread_local Fiber* entered_fiber = nullptr;  // makecontext() passes no pointer

}  // namespace

struct Fiber::Stack {
  // As much as a thread has. Only the pages that are used take memory.
  static constexpr size_t kBytes = 8 << 20;
  static constexpr size_t kGuardBytes = 64 << 10;

  Stack()
      : memory(mmap(nullptr, kBytes, PROT_READ | PROT_WRITE,
                    MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0)) {
    if (memory == MAP_FAILED || mprotect(memory, kGuardBytes, PROT_NONE) != 0) std::abort();
    madvise(memory, kBytes, MADV_NOHUGEPAGE);
  }
  ~Stack() { munmap(memory, kBytes); }
  Stack(const Stack&) = delete;
  Stack& operator=(const Stack&) = delete;

  void begin() {
    getcontext(&inside.registers);
    inside.registers.uc_stack.ss_sp = memory;
    inside.registers.uc_stack.ss_size = kBytes;
    makecontext(&inside.registers, enter, 0);
    inside.bottom = memory;
    inside.bytes = kBytes;
#ifdef __SANITIZE_THREAD__
    inside.thread_sanitizer = __tsan_create_fiber(0);
#endif
  }
  void end() const {
#ifdef __SANITIZE_ADDRESS__
    // The first frames have not returned.
    __asan_unpoison_memory_region(static_cast<char*>(memory) + kBytes - kGuardBytes, kGuardBytes);
#endif
#ifdef __SANITIZE_THREAD__
    __tsan_destroy_fiber(inside.thread_sanitizer);
#endif
  }

  void* const memory;
  FiberContext inside;
  FiberContext outside;
};

Fiber::Fiber(std::function<void()> function) : function_(std::move(function)) {}

Fiber::~Fiber() {
  assert(!is_paused());
}

void Fiber::resume() {
  thread_local std::unique_ptr<Stack> spare;  // most functions never pause
  if (stack_ == nullptr) {
    stack_ = spare != nullptr ? std::move(spare) : std::make_unique<Stack>();
    stack_->begin();
    entered_fiber = this;
  }
  switch_fiber(stack_->outside, stack_->inside);
  if (!std::exchange(has_returned_, false)) return;
  stack_->end();
  spare = std::move(stack_);
}

void Fiber::pause() {
  switch_fiber(stack_->inside, stack_->outside);
}

void Fiber::enter() {
  Fiber& self = *entered_fiber;
  Stack& stack = *self.stack_;
#ifdef __SANITIZE_ADDRESS__
  __sanitizer_finish_switch_fiber(nullptr, &stack.outside.bottom, &stack.outside.bytes);
#endif
  self.function_();
  self.has_returned_ = true;
  switch_fiber(stack.inside, stack.outside, true);
}

}  // namespace torc::node

// Fiber: a function with a stack of its own, which can pause at any depth, also within Lua. It runs
// only while a thread resumes it, so it is as deterministic as a call. One thread at a time.
#pragma once

#include <functional>
#include <memory>

namespace torc::node {

class Fiber {
 public:
  explicit Fiber(std::function<void()> function);
  // REQUIRES: it is not paused, since nothing would destroy what is on its stack.
  ~Fiber();
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  // Runs the function until it pauses or returns. After its return, this begins it anew.
  void resume();
  // For the function.
  void pause();
  bool is_paused() const { return stack_ != nullptr; }

 private:
  struct Stack;

  static void enter();

  std::function<void()> function_;
  std::unique_ptr<Stack> stack_;
  bool has_returned_ = false;
};

}  // namespace torc::node

// Task: a process of the core as a coroutine, so that it reads in order. It waits only for Signals,
// and goes on only when the Scheduler runs, so every run takes the same way. It ends with its
// owner, wherever it waits: whatever could still wake it must end with its locals or that owner.
#pragma once

#include <algorithm>
#include <coroutine>
#include <exception>
#include <utility>
#include <vector>

namespace torc::node {

template <typename T>
struct TaskResult {
  T value{};
  void return_value(T result) { value = std::move(result); }
  T take() { return std::move(value); }
};
template <>
struct TaskResult<void> {
  void return_void() {}
  void take() {}
};

// A Task begins when it is awaited, or started. Keep a condition with co_await to two operands:
// in `a && co_await b() && c`, GCC 16.2 runs b() even if `a` is false.
template <typename T = void>
class [[nodiscard]] Task {
 public:
  struct promise_type : TaskResult<T> {
    struct ToCaller : std::suspend_always {
      std::coroutine_handle<> await_suspend(std::coroutine_handle<promise_type> ended) noexcept {
        return ended.promise().caller;
      }
    };
    std::coroutine_handle<> caller = std::noop_coroutine();

    Task get_return_object() { return Task(Handle::from_promise(*this)); }
    std::suspend_always initial_suspend() { return {}; }
    ToCaller final_suspend() noexcept { return {}; }
    void unhandled_exception() { std::terminate(); }
  };

  Task() = default;
  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, {})) {}
  Task& operator=(Task other) noexcept {
    std::swap(handle_, other.handle_);
    return *this;
  }
  ~Task() {
    if (handle_) handle_.destroy();
  }

  // Runs it until it first waits.
  void start() { handle_.resume(); }

  bool await_ready() const { return false; }
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> caller) {
    handle_.promise().caller = caller;
    return handle_;
  }
  T await_resume() { return handle_.promise().take(); }

 private:
  using Handle = std::coroutine_handle<promise_type>;
  explicit Task(Handle handle) : handle_(handle) {}

  Handle handle_;
};

class Scheduler {
 public:
  // Resumes the tasks whose signals were raised, in that order. False: there were none.
  bool run();

 private:
  friend class Signal;
  std::vector<class Signal*> raised_;  // null: it has ended since
};

// Tells one task that something may have changed. It is lost if none waits.
class Signal {
 public:
  explicit Signal(Scheduler& scheduler) : scheduler_(scheduler) {}
  Signal(const Signal&) = delete;
  Signal& operator=(const Signal&) = delete;
  ~Signal() {
    if (is_raised_) *std::ranges::find(scheduler_.raised_, this) = nullptr;
  }

  void raise() {
    if (waiter_ && !std::exchange(is_raised_, true)) scheduler_.raised_.push_back(this);
  }

  struct Wait : std::suspend_always {
    Signal& signal;
    void await_suspend(std::coroutine_handle<> task) { signal.waiter_ = task; }
    ~Wait() { signal.waiter_ = {}; }
  };
  Wait operator co_await() { return {{}, *this}; }

 private:
  friend class Scheduler;
  Scheduler& scheduler_;
  std::coroutine_handle<> waiter_;
  bool is_raised_ = false;
};

inline bool Scheduler::run() {
  if (raised_.empty()) return false;
  // NOLINTNEXTLINE(modernize-loop-convert): a task can raise further ones.
  for (size_t i = 0; i < raised_.size(); ++i) {
    Signal* const signal = std::exchange(raised_[i], nullptr);
    if (signal == nullptr) continue;
    signal->is_raised_ = false;
    if (signal->waiter_) signal->waiter_.resume();
  }
  raised_.clear();
  return true;
}

}  // namespace torc::node

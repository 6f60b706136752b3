// What a Task can await in a Node: a time, the disk, the reply to an inner request, and other
// tasks. All go on by the Runtime's scheduler. A task that is destroyed leaves no timer; what it
// has asked for still happens, but the answer is dropped. No task may destroy itself.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <utility>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/runtime/task.h"

namespace torc::node {

// Also a time that has passed is waited for by a timer, so other inputs get their turn.
Task<> wait_until(Runtime& runtime, Instant time);
Task<> wait_for(Runtime& runtime, Duration time);

Task<storage::StorageResult> result_of(Runtime& runtime, StorageOp op);
// `ask` sees to it that its argument is called once. The reply is moved from.
Task<Reply> reply_of(Runtime& runtime, std::function<void(InnerRequests::Then)> ask);

// Lets one task wait for a time that others may bring forward. It must outlive that task.
class Timer final : private Part {
 public:
  explicit Timer(Runtime& runtime) : deadlines_(runtime.deadlines), signal_(runtime.scheduler) {}
  ~Timer() override { deadlines_.cancel(handle_); }

  Task<> wait(Instant until = kNever);
  // At the latest. Both are lost if no task waits then.
  void wake_at(Instant time);
  void wake();
  bool is_set() const { return at_ != kNever; }

 private:
  void on_deadline(uint64_t /*cookie*/) override { wake(); }

  Deadlines& deadlines_;
  Signal signal_;
  Deadlines::Handle handle_ = 0;
  Instant at_ = kNever;
};

// `ask` sees to it that its argument is called at most once. Nullopt: not before `until`.
template <typename T>
Task<std::optional<T>> answer_of(Runtime& runtime, std::function<void(std::function<void(T&)>)> ask,
                                 Instant until = kNever) {
  Timer timer(runtime);
  const auto answer = std::make_shared<std::optional<T>>();
  ask([&timer, awaited = std::weak_ptr(answer)](T& value) {
    const auto place = awaited.lock();
    if (place == nullptr) return;  // the task is gone, and its timer with it
    *place = std::move(value);
    timer.wake();
  });
  if (!*answer) co_await timer.wait(until);
  co_return std::move(*answer);
}

// Owns tasks that run beside each other, until they end. Declare it after all that they refer to.
class TaskGroup {
 public:
  explicit TaskGroup(Runtime& runtime) : has_ended_(runtime.scheduler) {}

  // Runs it until it first waits.
  void start(Task<> task);
  void cancel() { tasks_.clear(); }
  size_t size() const { return tasks_.size(); }
  bool empty() const { return tasks_.empty(); }
  // For one task, which is not of the group.
  Task<> fewer_than(size_t count);
  Task<> join() { return fewer_than(1); }

 private:
  Task<> run(Task<> task, std::list<Task<>>::iterator self);

  Signal has_ended_;
  std::list<Task<>> tasks_;
  Task<> last_ended_;
};

}  // namespace torc::node

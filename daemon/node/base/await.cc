#include "daemon/node/base/await.h"

#include <memory>
#include <optional>
#include <utility>

namespace torc::node {
namespace {

template <typename T>
Task<T> await_callback(Scheduler& scheduler, std::function<void(std::function<void(T&)>)> ask) {
  Signal has_come(scheduler);
  const auto answer = std::make_shared<std::optional<T>>();
  ask([&has_come, awaited = std::weak_ptr(answer)](T& value) {
    const auto place = awaited.lock();
    if (place == nullptr) return;  // the task is gone, and its signal with it
    *place = std::move(value);
    has_come.raise();
  });
  if (!*answer) co_await has_come;
  co_return std::move(**answer);
}

}  // namespace

Task<> wait_until(Runtime& runtime, Instant time) {
  Timer timer(runtime);
  co_await timer.wait(time);
}

Task<> wait_for(Runtime& runtime, Duration time) {
  return wait_until(runtime, runtime.now.at + time);
}

Task<storage::StorageResult> result_of(Runtime& runtime, StorageOp op) {
  co_return co_await await_callback<storage::StorageResult>(
      runtime.scheduler, [&](auto then) { runtime.submit(std::move(op), std::move(then)); });
}

Task<Reply> reply_of(Runtime& runtime, std::function<void(InnerRequests::Then)> ask) {
  return await_callback<Reply>(runtime.scheduler, std::move(ask));
}

Task<> Timer::wait(Instant until) {
  wake_at(until);
  co_await signal_;
}

void Timer::wake_at(Instant time) {
  if (time >= at_) return;
  deadlines_.cancel(handle_);
  at_ = time;
  handle_ = deadlines_.set(time, *this, 0);
}

void Timer::wake() {
  deadlines_.cancel(std::exchange(handle_, 0));
  at_ = kNever;
  signal_.raise();
}

void TaskGroup::start(Task<> task) {
  const auto self = tasks_.emplace(tasks_.end());
  *self = run(std::move(task), self);
  self->start();
}

Task<> TaskGroup::run(Task<> task, std::list<Task<>>::iterator self) {
  co_await task;
  task = {};
  last_ended_ = std::move(*self);  // this frame, which is still in use
  tasks_.erase(self);
  has_ended_.raise();
}

Task<> TaskGroup::fewer_than(size_t count) {
  while (size() >= count) co_await has_ended_;
}

}  // namespace torc::node

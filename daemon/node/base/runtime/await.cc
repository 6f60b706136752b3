#include "daemon/node/base/runtime/await.h"

#include <utility>

namespace torc::node {

Task<> wait_until(Runtime& runtime, Instant time) {
  Timer timer(runtime);
  co_await timer.wait(time);
}

Task<> wait_for(Runtime& runtime, Duration time) {
  return wait_until(runtime, runtime.now.at + time);
}

Task<storage::StorageResult> result_of(Runtime& runtime, StorageOp op) {
  co_return *co_await answer_of<storage::StorageResult>(
      runtime, [&](auto then) { runtime.submit(std::move(op), std::move(then)); });
}

Task<Reply> reply_of(Runtime& runtime, std::function<void(InnerRequests::Then)> ask) {
  co_return *co_await answer_of<Reply>(runtime, std::move(ask));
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

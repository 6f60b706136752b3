#include "daemon/node/base/runtime/inner_requests.h"

namespace torc::node {

void InnerRequests::ask(Request request, Instant deadline, Then then) {
  asked_.push_back({expect(std::move(then)), std::move(request), deadline});
}

RequestId InnerRequests::expect(Then then) {
  const RequestId id = first_request_of(kInnerConnection) | ++last_request_;
  running_.emplace(id, Running{std::move(then)});
  return id;
}

void InnerRequests::pass_replies_on() {
  for (auto& [id, reply] : std::exchange(replies_, {})) {
    const auto running = running_.extract(id);
    time_spent_ = running.mapped().spent;
    running.mapped().then(reply);
  }
}

void InnerRequests::note_time_spent(RequestId id, const TimeSpent& spent) {
  if (const auto running = running_.find(id); running != running_.end())
    running->second.spent = spent;
}

Deadlines::Handle InnerRequests::at(Instant time, std::function<void()> then) {
  ++last_timer_;
  timers_.emplace(last_timer_, Timer{deadlines_.set(time, *this, last_timer_), std::move(then)});
  return last_timer_;
}

void InnerRequests::cancel(Deadlines::Handle handle) {
  if (const auto timer = timers_.extract(handle)) deadlines_.cancel(timer.mapped().handle);
}

void InnerRequests::on_deadline(uint64_t cookie) {
  timers_.extract(cookie).mapped().then();
}

}  // namespace torc::node

// TimeDesk: answers TIME with the cluster's time, and never with this daemon's own clock: clients
// compute expiries from it. A request waits while the time is not sure. Driven by its Node.
#pragma once

#include <algorithm>
#include <deque>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/time_state.h"

namespace torc::node {

class TimeDesk final : public Part {
 public:
  static constexpr Duration kWaitMax = std::chrono::seconds(5);

  TimeDesk(Runtime& runtime, const TimeState& time) : runtime_(runtime), time_(time) {}

  // Answered by follow_up(), or refused after kWaitMax.
  void on_request(RequestId id) {
    waiting_.push_back({id, runtime_.deadlines.set(runtime_.now.at + kWaitMax, *this, id)});
  }
  void follow_up() {
    for (; !waiting_.empty() && time_.is_sure(); waiting_.pop_front()) {
      runtime_.deadlines.cancel(waiting_.front().timer);
      runtime_.env.answer(waiting_.front().id, IntegerReply{*time_.cluster_ms()});
    }
  }
  void on_deadline(uint64_t id) override {
    waiting_.erase(std::ranges::find(waiting_, id, &Waiting::id));
    const char* const why =
        time_.refuses_lifetimes()
            ? "the clocks that this daemon hears differ too much to tell the time"
            : "this daemon has heard too few clocks to tell the time";
    runtime_.env.answer(id, ErrorReply{ErrorReply::kUnavailable, why});
  }

  size_t running() const { return waiting_.size(); }

 private:
  struct Waiting {
    RequestId id;
    Deadlines::Handle timer;
  };

  Runtime& runtime_;
  const TimeState& time_;
  std::deque<Waiting> waiting_;
};

}  // namespace torc::node

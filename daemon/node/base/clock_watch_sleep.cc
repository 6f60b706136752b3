// What a ClockWatch does after its daemon was paused, or its machine suspended.
#include <algorithm>

#include "daemon/node/base/clock_watch.h"

namespace torc::node {

void ClockWatch::on_sleep(Duration slept) {
  const int64_t ms = slept / std::chrono::milliseconds(1);
  if (slept > kSleepMax) {
    moved_at_ms_ += ms;
    unconfirmed_ms_ += ms;
    before_sleep_ms_.reset();
    doubt_time();
  } else if (!may_end_keys()) {
    if (context_.reached_ahead_ms) *context_.reached_ahead_ms -= ms;
  } else if (members() > 1) {
    unconfirmed_ms_ += ms;
    context_.time_unconfirmed_until = context_.now.at + kDeafAfterSleep;
  }
  notice_sleep();
}

void ClockWatch::notice_sleep() {
  if (judge_at_ == kNever || context_.now.at - judge_at_ < kOversleptMin) return;
  samples_.clear();
  deaf_until_ = context_.now.at + kDeafAfterSleep;
  if (!context_.is_time_sure || !has_own_jumped()) return;
  before_sleep_ms_ = context_.cluster_ahead_ms;
  doubt_time();
}

void ClockWatch::check_sleep(int64_t cluster_ms, int64_t reached_ms, bool is_fresh) {
  const int64_t told_ms = context_.is_time_sure ? cluster_ms : std::max(cluster_ms, reached_ms);
  if (unconfirmed_ms_ == 0 || told_ms <= 0) return;
  const int64_t lead_ms = *context_.cluster_ms() - told_ms;
  // A datagram that is late tells an earlier time, so it can only confirm.
  if (lead_ms <= kClocksAgreeMs) return end_unconfirmed();
  // A larger difference has another cause, which the median deals with.
  if (is_fresh && lead_ms <= unconfirmed_ms_ + kClocksAgreeMs) doubt_time();
}

void ClockWatch::end_unconfirmed() {
  unconfirmed_ms_ = 0;
  context_.time_unconfirmed_until = {};
}

}  // namespace torc::node

// What a ClockWatch does after its daemon was paused, or its machine suspended.
#include <algorithm>

#include "daemon/node/time/clock_watch.h"

namespace torc::node {

void ClockWatch::on_sleep(Duration slept) {
  const int64_t ms = slept / std::chrono::milliseconds(1);
  if (slept > kSleepMax) {
    moved_at_ms_ += ms;
    time_.unconfirmed_ms += ms;
    before_sleep_ms_.reset();
    doubt_time();
  } else if (!may_end_keys()) {
    if (time_.reached_ahead_ms) *time_.reached_ahead_ms -= ms;
  } else if (members() > 1) {
    // Only once: a machine that keeps stalling while no answer comes would else never go on.
    if (time_.unconfirmed_ms == 0) awaits_until_ = runtime_.now.at + kDeafAfterSleep;
    time_.unconfirmed_ms += ms;
    slept_alike_.clear();
  }
  notice_sleep();
}

void ClockWatch::notice_sleep() {
  if (judge_at_ == kNever || runtime_.now.at - judge_at_ < kOversleptMin) return;
  samples_.clear();
  deaf_until_ = runtime_.now.at + kDeafAfterSleep;
  runtime_.deadlines.cancel(ask_timer_);
  ask_timer_ = runtime_.deadlines.set(deaf_until_, *this, kAsk);
  if (!time_.is_time_sure || !has_own_jumped()) return;
  before_sleep_ms_ = time_.cluster_ahead_ms;
  doubt_time();
}

ClockWatch::Sample ClockWatch::with_peaks(Sample sample, const Sample* before) {
  auto& peaks = sample.peaks_ms;
  peaks.fill(sample.ahead_ms);
  if (before == nullptr) return sample;
  const auto second = [](Instant at) { return std::chrono::floor<std::chrono::seconds>(at); };
  const int aged = second(sample.heard_at) != second(before->heard_at);
  std::copy(before->peaks_ms.begin(), before->peaks_ms.end() - aged, peaks.begin() + aged);
  peaks[0] = std::max(peaks[0], sample.ahead_ms);
  return sample;
}

int64_t ClockWatch::without_delay(int64_t step_ms) const {
  if (step_ms >= 0 || step_ms < -kClocksAgreeMs) return step_ms;
  std::vector<int64_t> clocks{own_ahead_ms()};
  for (const auto& [id, sample] : samples_) {
    if (cluster_.is_live(id)) clocks.push_back(std::ranges::max(sample.peaks_ms));
  }
  return std::clamp<int64_t>(step_to(std::move(clocks)), step_ms, 0);
}

void ClockWatch::ask_for_clocks() {
  ask_timer_ = 0;
  if (time_.is_time_sure || runtime_.now.at >= deaf_until_ + kPatience) return;
  size_t asked = 0;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (id != cluster_.self && cluster_.is_live(id) && ++asked < kMembersEnough)
      cluster_.gossip->dial(id);
  }
  ask_timer_ = runtime_.deadlines.set(runtime_.now.at + kAskInterval, *this, kAsk);
}

void ClockWatch::on_told_time(const pb::Envelope& datagram, bool is_fresh) {
  if (cluster_.named_in_topology({datagram.from()}) == nullptr) return;
  check_sleep(datagram, is_fresh);
  const int64_t unconfirmed_ms = std::max<int64_t>(datagram.unconfirmed_ms(), 0);
  if (datagram.reached_ms() > 0) on_reached(datagram.reached_ms() - unconfirmed_ms);
}

void ClockWatch::check_sleep(const pb::Envelope& datagram, bool is_fresh) {
  const int64_t told_ms = time_.is_time_sure
                              ? datagram.cluster_ms()
                              : std::max(datagram.cluster_ms(), datagram.reached_ms());
  if (time_.unconfirmed_ms == 0 || told_ms <= 0) return;
  const int64_t lead_ms = *time_.cluster_ms() - told_ms;
  if (lead_ms > kClocksAgreeMs) {
    // A late datagram tells an earlier time, too. A larger difference has another cause, which the
    // median deals with.
    if (is_fresh && lead_ms <= time_.unconfirmed_ms + kClocksAgreeMs) doubt_time();
    return;
  }
  // Machines on one host can make the same error.
  if (datagram.unconfirmed_ms() > 0) slept_alike_.insert({datagram.from()});
  if (datagram.unconfirmed_ms() <= 0 || slept_alike_.size() >= members() / 2) end_unconfirmed();
}

void ClockWatch::end_unconfirmed() {
  time_.unconfirmed_ms = 0;
  awaits_until_ = {};
}

}  // namespace torc::node

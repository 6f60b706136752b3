#include "membership/failure_detector.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace torc::membership {

FailureDetector::FailureDetector(Duration interval, Duration timeout, size_t helpers_max,
                                 ProbeHost& host)
    : interval_(interval), timeout_(timeout), helpers_max_(helpers_max), host_(host) {
  assert(timeout < interval && interval >= std::chrono::milliseconds(1));
}

void FailureDetector::start(Instant now) {
  const auto phase = host_.random() % static_cast<uint64_t>(interval_.count());
  interval_ends_at_ = now + Duration(phase);
  places_ = host_.random();
}

void FailureDetector::set_wall_clock(Now now) {
  clock_ = now;
}

void FailureDetector::remove(NodeId id) {
  if (target_ == id) target_ = NodeId{};
}

bool FailureDetector::is_helper(NodeId id) const {
  return std::find(helpers_.begin(), helpers_.end(), id) != helpers_.end();
}

void FailureDetector::on_ack(NodeId from, uint32_t sequence, Instant now) {
  if (!target_ || sequence != sequence_) return;
  if (from != target_ && !is_helper(from)) return;
  const bool is_direct = ask_helpers_at_ != kNever;
  const NodeId target = std::exchange(target_, NodeId{});
  ask_helpers_at_ = kNever;
  host_.on_answer(target, is_direct ? std::optional(now - pinged_at_) : std::nullopt);
}

void FailureDetector::on_nack(NodeId from, uint32_t sequence) {
  if (!target_ || sequence != sequence_) return;
  nacks_ += std::erase(helpers_, from);
}

void FailureDetector::on_time(Instant now) {
  if (ask_helpers_at_ <= now) ask_helpers();
  if (interval_ends_at_ > now) return;
  if (overslept_at_ != now) drops_ = 0;
  const Silence silence{target_, helpers_asked_, nacks_};
  begin(now);
  if (silence.target) host_.on_silence(silence, now);
}

void FailureDetector::overslept(Instant now) {
  constexpr uint32_t kDropsMax = 2;
  if (interval_ends_at_ == kNever) return;
  overslept_at_ = interval_ends_at_ = now;
  ask_helpers_at_ = kNever;
  if (!target_) return;
  if (drops_ < kDropsMax) {
    ++drops_;
    target_ = NodeId{};
  } else if (!std::exchange(is_prolonged_, true)) {
    ask_helpers();  // also by stream, in case the answer was lost meanwhile
    interval_ends_at_ = now + interval_;
  }
}

void FailureDetector::begin(Instant now) {
  const uint32_t patience = host_.patience();
  interval_ends_at_ = now + interval_ * patience;
  ask_helpers_at_ = kNever;
  helpers_.clear();
  helpers_asked_ = 0;
  nacks_ = 0;
  is_prolonged_ = false;
  target_ = next_target(now);
  if (!target_) return;
  sequence_ = host_.ping(target_);
  pinged_at_ = now;
  ask_helpers_at_ = now + timeout_ * patience;
}

void FailureDetector::ask_helpers() {
  ask_helpers_at_ = kNever;
  if (!target_) return;
  helpers_ = host_.helpers(target_, helpers_max_);
  helpers_asked_ = helpers_.size();
  for (const NodeId helper : helpers_) host_.ask_to_ping(helper, target_, sequence_);
  host_.ping_by_stream(target_, sequence_);
}

NodeId FailureDetector::next_target(Instant now) {
  constexpr Duration kMillisecond = std::chrono::milliseconds(1);
  const uint64_t wall_ms = static_cast<uint64_t>(clock_.wall_ms) +
                           static_cast<uint64_t>((now - clock_.at) / kMillisecond);
  const uint64_t number = wall_ms / static_cast<uint64_t>(interval_ / kMillisecond);
  // Longer intervals, or a clock that stands still, could otherwise keep hitting the same members.
  const bool is_in_step = number == std::exchange(interval_number_, number) + 1;
  places_ = is_in_step ? number : places_ + 1;
  return host_.successor(places_);
}

Instant FailureDetector::next_deadline() const {
  return std::min(ask_helpers_at_, interval_ends_at_);
}

}  // namespace torc::membership

#include "membership/port_checks.h"

#include <algorithm>
#include <utility>

namespace torc::membership {

Duration PortChecks::wait(NodeId id, const Check& check) const {
  return host_.prompt_answer_time(id) * (check.has_witness ? 1 : host_.patience());
}

void PortChecks::on_broken(NodeId id, Instant now) {
  connect(id, checks_[id], now);
}

void PortChecks::connect(NodeId id, Check& check, Instant now) {
  if (check.awaits_ack() || check.stage == Stage::kClosed) return;
  check.enter(Stage::kOpen);
  if (now >= check.connects_until) {
    check.connects_until = now + std::chrono::seconds(1);
    check.connects = 0;
  }
  if (++check.connects <= kConnectsPerSecondMax) host_.connect(id);
}

void PortChecks::on_refused(NodeId id, Instant now) {
  Check& check = checks_[id];
  if (check.stage != Stage::kOpen) return;
  check.sequences.fill(host_.ping(id));
  check.enter(Stage::kPinged, now + wait(id, check));
}

void PortChecks::on_witness(NodeId id, Instant now) {
  Check& check = checks_[id];
  if (std::exchange(check.has_witness, true)) return;
  if (check.stage == Stage::kClosed) check.due = now;
  if (check.awaits_ack()) check.due = std::min(check.due, now + wait(id, check));
  connect(id, check, now);
}

void PortChecks::on_ack(uint32_t sequence) {
  for (auto& [id, check] : checks_) {
    if (check.awaits_ack() && std::ranges::count(check.sequences, sequence) > 0)
      check.enter(Stage::kRejected);
  }
}

void PortChecks::on_renewed(NodeId id) {
  const auto found = checks_.find(id);
  if (found == checks_.end()) return;
  Check& check = found->second;
  if (check.stage == Stage::kOpen) {
    checks_.erase(found);
    return;
  }
  check.has_witness = false;
  check.enter(Stage::kRejected);
}

void PortChecks::ask_helpers(NodeId id, Check& check, Instant now) {
  const uint32_t sequence = host_.ping(id);
  check.sequences = {check.sequences.back(), sequence};
  for (const NodeId helper : host_.helpers(id, helpers_max_))
    host_.ask_to_ping(helper, id, sequence);
  check.enter(Stage::kHelpersAsked, now + wait(id, check));
}

PortChecks::Findings PortChecks::on_time(size_t live, Instant now) {
  Findings findings;
  size_t closed = 0;
  for (auto& [id, check] : checks_) {
    // After a pause of this daemon an answer may be unread.
    const bool is_late =
        check.awaits_ack() && now - check.due > host_.prompt_answer_time(id) * host_.patience();
    if (is_late || (check.due <= now && check.stage == Stage::kPinged)) {
      ask_helpers(id, check, now);
    } else if (check.due <= now) {
      if (check.stage == Stage::kHelpersAsked) findings.closed.push_back(id);
      check.enter(Stage::kClosed);
    }
    closed += check.stage == Stage::kClosed;
  }
  for (const auto& [id, check] : checks_) {
    if (check.stage == Stage::kClosed && (check.has_witness || closed == live))
      findings.proven.push_back(id);
  }
  return findings;
}

Instant PortChecks::next_deadline() const {
  Instant next = kNever;
  for (const auto& [id, check] : checks_) next = std::min(next, check.due);
  return next;
}

}  // namespace torc::membership

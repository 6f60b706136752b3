#include "daemon/node/base/backlog.h"

#include <algorithm>

namespace torc::node {

void BacklogMeter::note_left(Instant now, size_t bytes) {
  noted_at_ = now;
  // Encryption adds bytes that add() has not counted.
  arrived_ = std::max(arrived_, added_ - std::min<uint64_t>(bytes, added_));
  if (marks_.empty()) return;
  // Far more than the rate: that was a stall, or the link has become faster.
  if (bytes_per_ms(now) > 4 * bytes_per_ms_) known_until_ = {};
  if (arrived_ == added_) return marks_.clear();
  while (marks_.size() > 1 && marks_[1].added <= arrived_) marks_.pop_front();
  if (now - marks_.front().at < kAgeMin) return;
  bytes_per_ms_ = std::max(bytes_per_ms(now), kBytesPerMsMin);
  known_until_ = now + kMemory;
}

uint64_t BacklogMeter::bytes_per_ms(Instant now) const {
  const Mark& oldest = marks_.front();
  const auto ms = std::max(now - oldest.at, kStep) / std::chrono::milliseconds(1);
  return (arrived_ - oldest.arrived) / static_cast<uint64_t>(ms);
}

void BacklogMeter::add(Instant now, size_t bytes) {
  if (marks_.empty()) noted_at_ = now;
  if (marks_.empty() || now - marks_.back().at >= kStep) marks_.push_back({now, added_, arrived_});
  added_ += bytes;
}

Backlog BacklogMeter::at(Instant now) const {
  if (marks_.empty()) return {};
  const Duration age = now - marks_.front().at;
  if (now >= known_until_) return {.age = age};
  return {.age = age, .wait = std::chrono::milliseconds((added_ - arrived_) / bytes_per_ms_)};
}

}  // namespace torc::node

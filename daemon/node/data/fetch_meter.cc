#include "daemon/node/data/fetch_meter.h"

#include <algorithm>

#include "daemon/node/data/replica.h"

namespace torc::node {
namespace {

uint64_t rate_of(size_t bytes, Duration time) {
  return bytes / static_cast<uint64_t>(std::max<int64_t>(time / std::chrono::milliseconds(1), 1));
}

}  // namespace

void FetchMeter::on_arrival(Instant now, size_t bytes) {
  if (arrivals_.size() == kArrivalsMax) arrivals_.pop_front();
  arrivals_.push_back({now, bytes});
}

void FetchMeter::on_fetched(Instant now, Duration took) {
  size_t bytes = 0;
  for (const Arrival& arrival : arrivals_) {
    if (arrival.at >= now - took) bytes += arrival.bytes;
  }
  note_rate(now, rate_of(bytes, took));
}

void FetchMeter::on_failed(Instant now, size_t bytes, Duration time) {
  note_rate(now, std::min(bytes_per_ms(now), rate_of(bytes, time)));
}

void FetchMeter::note_rate(Instant now, uint64_t sample) {
  bytes_per_ms_ = std::max({sample, bytes_per_ms(now) / 2, uint64_t{1}});
  known_until_ = now + kMemory;
}

uint64_t FetchMeter::bytes_per_ms(Instant now) const {
  return now < known_until_ ? bytes_per_ms_ : kCarriedBytesPerMs;
}

bool FetchMeter::carries(Instant now, size_t bytes) const {
  return bytes <= bytes_per_ms(now) * 1000;
}

Duration FetchMeter::time_for(Instant now, size_t bytes) const {
  return std::chrono::milliseconds(now < known_until_ ? bytes / bytes_per_ms_ * 6 / 5 : 0);
}

bool FetchMeter::is_overdue(Instant now, size_t bytes, Duration waited, Duration quiet_max) const {
  constexpr int kAheadMax = 2;  // so that steady traffic does not hide a silent member
  // Streams share a link, so the rest of an earlier record can delay this one, and come no sooner.
  const Duration time = std::min(time_for(now, bytes) * 3 / 2, quiet_max);
  const Duration quiet = arrivals_.empty() ? waited : std::min(waited, now - arrivals_.back().at);
  return quiet >= time || waited >= (kAheadMax + 1) * time;
}

}  // namespace torc::node

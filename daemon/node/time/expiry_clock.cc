#include "daemon/node/time/expiry_clock.h"

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "daemon/node/base/util/durable_counter.h"

namespace torc::node {

uint64_t expiry_at(int64_t ms) {
  return static_cast<uint64_t>(std::max<int64_t>(ms, 1));
}

uint64_t expiry_in(int64_t in_ms, uint64_t now_ms) {
  if (in_ms <= 0) return 1;
  return std::min<uint64_t>(now_ms + static_cast<uint64_t>(in_ms), INT64_MAX);
}

void ExpiryClock::start(uint64_t stored_floor, uint64_t of_majority) {
  time_.floor_ms = stored_floor;
  time_.majority_floor.raise(of_majority, runtime_.monotonic_ms());
  on_deadline(0);
}

uint64_t ExpiryClock::not_before_floor(int64_t ms) const {
  return std::max({static_cast<uint64_t>(std::max<int64_t>(ms, 0)), counted_floor_,
                   time_.majority_floor.at(runtime_.monotonic_ms())});
}

std::optional<uint64_t> ExpiryClock::now_ms() const {
  // Any floor is a time that the cluster has reached.
  return time_.interval().transform([this](const TimeInterval& time) {
    return not_before_floor(time.closest_to(static_cast<int64_t>(highest_floor_)));
  });
}

std::optional<uint64_t> ExpiryClock::begin_ms() const {
  const std::optional<TimeInterval> time = time_.interval();
  if (!time || !time_.is_sure()) return std::nullopt;
  return not_before_floor(time->latest_ms);
}

uint64_t ExpiryClock::past_by(uint64_t floor) const {
  return floor <= begin_ms().value_or(now_ms().value_or(0)) + kClocksAgreeMs ? floor : 0;
}

bool ExpiryClock::is_credible(uint64_t floor) const {
  const std::optional<TimeInterval> time = time_.interval();
  return !time || floor <= not_before_floor(time->latest_ms) + kCredibleLeadMsMax;
}

void ExpiryClock::judge(uint64_t expires_at) {
  if (expires_at <= floor()) return;
  // Up to now, so that what expired meanwhile needs no write of its own.
  if (const uint64_t now = now_ms().value_or(0); expires_at <= now) raise(now);
}

void ExpiryClock::raise(uint64_t floor) {
  if (proposed_ != 0 || floor <= time_.floor_ms) return;
  proposed_ = floor;
  storage::WriteMeta write{{{std::string(kFloorName), encode_counter(floor)}}};
  const uint64_t of_majority = std::min(floor, time_.majority_floor.at(runtime_.monotonic_ms()));
  if (of_majority != 0) write.values.emplace_back(kMajorityFloorName, encode_counter(of_majority));
  runtime_.submit(*this, 0, std::move(write));
}

void ExpiryClock::on_storage_done(uint64_t /*cookie*/, storage::StorageResult& result) {
  const uint64_t proposed = std::exchange(proposed_, 0);
  if (result.status.ok()) time_.floor_ms = proposed;
  count_floors();
}

// ---- The majority floor

bool ExpiryClock::is_ahead(uint64_t floor) const {
  const std::optional<TimeInterval> time = time_.interval();
  return time && floor > expiry_at(time->latest_ms) + kClocksAgreeMs;
}

void ExpiryClock::on_peer_floor(NodeId peer, uint64_t floor) {
  if (cluster_.named_in_topology(peer) == nullptr) return;
  if (std::exchange(peer_floors_[peer], floor) != floor) count_floors();
}

void ExpiryClock::on_majority_floor(NodeId peer, uint64_t floor) {
  if (cluster_.named_in_topology(peer) == nullptr) return;
  if (!time_.cluster_ahead || is_ahead(floor))
    time_.majority_floor.raise(floor, runtime_.monotonic_ms());
}

void ExpiryClock::count_floors() {
  if (cluster_.view == nullptr) return;
  std::erase_if(peer_floors_, [this](const auto& told) {
    return cluster_.named_in_topology(told.first) == nullptr;
  });
  std::vector<uint64_t> floors{floor()};
  for (const auto& [peer, floor] : peer_floors_) floors.push_back(floor);
  std::ranges::sort(floors, std::greater());
  highest_floor_ = floors.front();
  const ClusterView& view = *cluster_.view;
  const size_t owners = std::min(view.source_ring().owners(0).size(), view.ring().owners(0).size());
  const size_t enough = membership::majority_of(owners);
  counted_floor_ = enough <= floors.size() ? floors[enough - 1] : 0;
  if (is_ahead(counted_floor_)) time_.majority_floor.raise(counted_floor_, runtime_.monotonic_ms());
}

void ExpiryClock::on_deadline(uint64_t /*cookie*/) {
  runtime_.deadlines.set(runtime_.now.at + kLookInterval, *this, 0);
  count_floors();
  const std::optional<TimeInterval> time = time_.interval();
  time_.is_time_ahead = time && floor() > not_before_floor(time->latest_ms) + kClockErrorMsMax;
  if (!time) return;
  const uint64_t running = time_.majority_floor.at(runtime_.monotonic_ms());
  if (running > expiry_at(time->earliest_ms)) {
    raise(running);  // a restart must not lose it
  } else {
    time_.majority_floor = {};
  }
}

}  // namespace torc::node

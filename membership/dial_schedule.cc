#include "membership/dial_schedule.h"

#include <algorithm>

namespace torc::membership {

DialSchedule::DialSchedule(Duration redial_interval)
    : interval_max_(redial_interval), redial_interval_(redial_interval) {}

void DialSchedule::set_members(size_t members) {
  const Duration shared = kEagerDialInterval * static_cast<int64_t>(members) / 4;
  redial_interval_ = std::min(std::max(shared, kEagerDialInterval), interval_max_);
}

void DialSchedule::add_new(NodeId id, uint64_t random, Instant now) {
  put(id, Dial{now, now + kEagerDialPeriod, now, random});
}

void DialSchedule::add_dead(NodeId id, Instant now) {
  put(id, Dial{now + redial_interval_, now, now});
}

void DialSchedule::hurry(NodeId id, Instant now) {
  const auto found = dials_.find(id);
  if (found == dials_.end()) return;
  Dial dial = found->second;
  dial.at = std::min(dial.at, std::max(now, dial.allowed_at));
  put(id, dial);
}

void DialSchedule::remove(NodeId id) {
  const auto found = dials_.find(id);
  if (found == dials_.end()) return;
  order_.erase({found->second.at, found->second.rank, id});
  dials_.erase(found);
}

void DialSchedule::put(NodeId id, const Dial& dial) {
  remove(id);
  dials_[id] = dial;
  order_.insert({dial.at, dial.rank, id});
}

std::vector<NodeId> DialSchedule::on_time(Instant now) {
  std::vector<NodeId> due;
  if (next_deadline() > now) return due;
  for (const auto& [at, rank, id] : order_) {
    if (at > now || due.size() == kDialsAtOnceMax) break;
    due.push_back(id);
  }
  if (due.size() == kDialsAtOnceMax) gap_ends_at_ = now + kDialGap;
  for (const NodeId id : due) {
    Dial dial = dials_.at(id);
    dial.allowed_at = now + kEagerDialInterval;
    dial.at = now + (now < dial.eager_until ? kEagerDialInterval : redial_interval_);
    put(id, dial);
  }
  return due;
}

Instant DialSchedule::next_deadline() const {
  return order_.empty() ? kNever : std::max(std::get<Instant>(*order_.begin()), gap_ends_at_);
}

}  // namespace torc::membership

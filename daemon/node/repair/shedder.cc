#include "daemon/node/repair/shedder.h"

#include <algorithm>

namespace torc::node {

void Shedder::start() {
  if (watching_.empty()) watching_.start(watch());
}

void Shedder::note(uint32_t partition, uint64_t expired_bytes) {
  expired_bytes_.erase(partition);
  if (expired_bytes == 0) return;
  expired_bytes_[partition] = expired_bytes;
  if (shedding_.empty()) shedding_.start(shed_soon());
}

Task<> Shedder::watch() {
  while (true) {
    co_await wait_for(runtime_, kInterval);
    if (!disk_.is_disk_low) rewrite_pause_ = kInterval;
    const bool is_urgent = disk_.is_disk_low || cluster_.view->transition_id() != 0;
    if (is_urgent && shedding_.empty()) shedding_.start(shed_soon());
  }
}

Task<> Shedder::shed_soon() {
  expiry_.judge(expiry_.past_ms());
  co_await wait_for(runtime_, kDelay);
  // A floor that is ahead of the time is one member's error.
  storage::ShedValues shed{.past_ms = std::min(expiry_.floor(), expiry_.now_ms().value_or(0)),
                           .is_disk_low = disk_.is_disk_low && runtime_.now.at >= rewrite_at_};
  if (shed.is_disk_low) {
    rewrite_at_ = runtime_.now.at + rewrite_pause_;
    rewrite_pause_ *= 2;
  }
  for (const auto& [partition, bytes] : expired_bytes_) shed.bytes += bytes;
  const storage::StorageResult result = co_await result_of(runtime_, shed);
  const auto* const done = std::get_if<storage::ShedValuesResult>(&result.value);
  if (done != nullptr && done->is_giving_back) expired_bytes_.clear();
}

}  // namespace torc::node

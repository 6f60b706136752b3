#include "daemon/node/repair/shedder.h"

#include <algorithm>
#include <utility>

namespace torc::node {

void Shedder::start() {
  if (!std::exchange(is_started_, true))
    runtime_.deadlines.set(runtime_.now.at + kInterval, *this, kLook);
}

void Shedder::note(uint32_t partition, uint64_t expired_bytes) {
  expired_bytes_.erase(partition);
  if (expired_bytes == 0) return;
  expired_bytes_[partition] = expired_bytes;
  shed_soon();
}

void Shedder::shed_soon() {
  if (std::exchange(is_waiting_, true)) return;
  expiry_.judge(expiry_.past_ms());
  runtime_.deadlines.set(runtime_.now.at + kDelay, *this, kShed);
}

void Shedder::on_deadline(uint64_t cookie) {
  if (cookie == kLook) {
    runtime_.deadlines.set(runtime_.now.at + kInterval, *this, kLook);
    if (!disk_.is_disk_low) rewrite_pause_ = kInterval;
    if (disk_.is_disk_low || cluster_.view->transition_id() != 0) shed_soon();
    return;
  }
  // A floor that is ahead of the time is one member's error.
  storage::ShedValues shed{.past_ms = std::min(expiry_.floor(), expiry_.now_ms().value_or(0)),
                           .is_disk_low = disk_.is_disk_low && runtime_.now.at >= rewrite_at_};
  if (shed.is_disk_low) {
    rewrite_at_ = runtime_.now.at + rewrite_pause_;
    rewrite_pause_ *= 2;
  }
  for (const auto& [partition, bytes] : expired_bytes_) shed.bytes += bytes;
  runtime_.submit(*this, 0, shed);
}

void Shedder::on_storage_done(uint64_t /*cookie*/, storage::StorageResult& result) {
  is_waiting_ = false;
  const auto* const shed = std::get_if<storage::ShedValuesResult>(&result.value);
  if (shed != nullptr && shed->is_giving_back) expired_bytes_.clear();
}

}  // namespace torc::node

#include "daemon/node/replica/disk_guard.h"

#include <optional>

namespace torc::node {
namespace {

// The alarm about storage errors ends with the first success that comes this long after the last
// error.
constexpr Duration kErrorShown = std::chrono::minutes(10);

Symptom symptom_of_low(const DiskSpace& disk) {
  if (disk.is_read_only) return Symptom::kReadOnly;
  return disk.lacks_inodes ? Symptom::kLowInodes : Symptom::kLowSpace;
}

}  // namespace

void DiskGuard::take_room(size_t bytes) {
  if (!disk_.space) return;
  disk_.space->take(bytes);
  if (!disk_.is_disk_low && disk_.space->free < disk_.space->reserve()) judge_space();
}

void DiskGuard::judge_space() {
  const uint64_t reserve = disk_.space->reserve();
  const uint64_t needed = disk_.is_disk_low ? DiskSpace::alarm_end(reserve) : reserve;
  disk_.is_disk_low = disk_.space->free < needed;
  runtime_.conditions.set_one_of(
      {Symptom::kReadOnly, Symptom::kLowInodes, Symptom::kLowSpace},
      disk_.is_disk_low ? std::optional(symptom_of_low(*disk_.space)) : std::nullopt);
}

void DiskGuard::watch(Instant since, bool is_write, const Status& status) {
  constexpr int kSmoothing = 32;
  disk_.storage_wait += (runtime_.now.at - since - disk_.storage_wait) / kSmoothing;
  ++disk_.storage_waits;
  Conditions& conditions = runtime_.conditions;
  // An alarm keeps the text of its first error.
  const auto raise = [&](Symptom symptom) {
    if (!conditions.holds(symptom)) conditions.raise(symptom, {.detail = status.message()});
  };
  switch (status.code()) {
    case StatusCode::kBusy:
      return;
    case StatusCode::kOk:
      if (runtime_.now.at - failed_at_ > kErrorShown) conditions.clear(Symptom::kStorageErrors);
      if (is_write) conditions.clear(Symptom::kWriteFoundNoSpace);
      return;
    case StatusCode::kDiskFull:
      return raise(Symptom::kWriteFoundNoSpace);
    default:
      failed_at_ = runtime_.now.at;
      raise(Symptom::kStorageErrors);
  }
}

}  // namespace torc::node

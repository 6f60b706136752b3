// DiskRoom: which records a disk still takes. An owner tells its room in each reply, so that the
// coordinator and the owner judge a write by the same rule. Plain values.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "daemon/node/base/interface/disk_space.h"

namespace torc::node {

// The writes that a key's owners have room for. Each value allows less than the one before.
enum class Admission : uint8_t {
  kAll,
  kWorkingOff,  // those that add no data, and scripts that begin by removing some, as workers' do
  kNoGrowth,    // only those that add no data
};

struct DiskRoom {
  // How much of the reserve a write must leave free, in sixteenths. An owner stores an admitted
  // write at a lower limit than the one that admitted it, since other writes may have come between.
  enum Limit : uint8_t {
    kNewData = 16,
    kAdmittedData = 12,  // also for repairs, whose compactions need half of the reserve
    kWorkingOff = 8,
    kNoGrowth = 4,
    kAdmittedNoGrowth = 3,
  };

  uint64_t free = UINT64_MAX;  // bytes
  uint64_t reserve = 0;        // as DiskSpace::reserve()
  bool is_low = false;         // the disk refuses new data until its alarm has ended

  // A deletion counts as a record of 0 bytes.
  constexpr bool takes(Limit limit, size_t record_bytes) const {
    // A compaction takes the room of 16 tables, which have 4 MiB on a small disk
    // (storage/rocks/rocks_options.cc), unless their records are larger.
    const uint64_t to_compact = record_bytes > (4 << 20) ? 16 * record_bytes : 0;
    const uint64_t sixteenth = std::max(reserve, to_compact) / 16;
    // On a small disk, one value can be larger than the reserve.
    const uint64_t with_record =
        sixteenth * std::min(limit, kNoGrowth) + DiskSpace::kTimesWritten * record_bytes;
    return free >= std::max(sixteenth * limit, with_record) && !(is_low && limit == kNewData);
  }
};

constexpr DiskRoom::Limit limit_of(Admission admission) {
  if (admission == Admission::kAll) return DiskRoom::kNewData;
  return admission == Admission::kWorkingOff ? DiskRoom::kWorkingOff : DiskRoom::kNoGrowth;
}

}  // namespace torc::node

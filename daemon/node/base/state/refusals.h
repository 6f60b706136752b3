// Refusals: what a member that runs cannot do (health/availability.h). A plain value.
#pragma once

#include <cstdint>

#include "daemon/node/base/interface/disk_space.h"
#include "daemon/node/base/state/partition_set.h"

namespace torc::node {

struct Refusals {
  PartitionSet reads{};              // of some keys in these partitions
  bool values = false;               // all new ones: its disk is nearly full
  DiskPace pace = DiskPace::kSound;  // kStuck: all writes, and perhaps reads
  // By which keys expire here. A read of a key with a lifetime needs a majority of one kind.
  enum class Time : uint8_t { kRight, kAhead, kUnknown };
  Time time = Time::kRight;
  // Its store. It may still serve everything, but not after its next start.
  bool is_damaged = false;
  // No stream works between it and some member other than this daemon, which cannot count on it.
  bool is_cut = false;
  bool has_bad_link_elsewhere = false;  // likewise, but small or late messages pass
  bool is_flapping = false;             // as in HealthState
  bool has_bad_link = false;            // likewise
  bool lifetimes = false;               // new ones: TimeState::refuses_lifetimes

  // Whether it can be counted on when another member fails.
  bool is_reliable() const {
    return !is_damaged && !is_cut && !is_flapping && !has_bad_link && !has_bad_link_elsewhere &&
           pace == DiskPace::kSound;
  }
};

}  // namespace torc::node

// Shedder: has the expired values in this daemon's store give up their bytes
// (storage/records/garbage.h). It needs no other member: the floor of its own expiry clock decides.
// It learns how many bytes there are from the digests that are read anyway. While data moves, or
// the disk is low, it does not wait for those. Used by the DigestDesk.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>

#include "daemon/node/base/runtime/await.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

class Shedder {
 public:
  // For the floor to rise, and for more partitions to be read.
  static constexpr Duration kDelay = std::chrono::seconds(1);
  static constexpr Duration kInterval = std::chrono::seconds(10);

  Shedder(Runtime& runtime, const ClusterState& cluster, const DiskState& disk, ExpiryClock& expiry)
      : runtime_(runtime), cluster_(cluster), disk_(disk), expiry_(expiry) {}

  // Any number of times.
  void start();
  // The partition was read, and so many bytes of its values have expired.
  void note(uint32_t partition, uint64_t expired_bytes);

 private:
  Task<> watch();
  Task<> shed_soon();

  Runtime& runtime_;
  const ClusterState& cluster_;
  const DiskState& disk_;
  ExpiryClock& expiry_;
  std::map<uint32_t, uint64_t> expired_bytes_;  // by partition, since space was last given back
  // A low disk is rewritten whatever that may gain, but ever more seldom while it stays low.
  Instant rewrite_at_{};
  Duration rewrite_pause_ = kInterval;
  TaskGroup watching_{runtime_};
  TaskGroup shedding_{runtime_};
};

}  // namespace torc::node

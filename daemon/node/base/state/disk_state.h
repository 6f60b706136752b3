// DiskState: whether this daemon's disk can be trusted, and what it can take. Each field has one
// writer; all other parts get the state as const.
#pragma once

#include <cstdint>
#include <optional>

#include "daemon/node/base/interface/disk_room.h"
#include "daemon/node/base/interface/disk_space.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/partition_set.h"
#include "storage/common/status.h"

namespace torc::node {

// Follows storage::kDamageAdvice.
constexpr const char* kSelfRepairAdvice = ", or as it is without --no-self-repair";

// Why a daemon in doubt has not served a request.
constexpr const char* kDoubtWords = "the disk of this daemon is in doubt (see torc status)";

class DiskState {
 public:
  explicit DiskState(const ClusterState& cluster) : cluster_(cluster) {}

  // How long requests of clients wait for this daemon's disk, smoothed over the last few dozen, and
  // how many have waited so far. Set by the Replica.
  Duration storage_wait{};
  uint64_t storage_waits = 0;
  // This daemon's disk may have gone back in time: until that is known, it serves no reads, takes
  // no writes, is no source of copies and does not vote. Set by DiskDoubt.
  bool is_doubtful = false;
  // It has: this disk lacks writes that others saw it store. Set by DiskDoubt.
  bool has_lost_writes = false;
  // It has lacked them since its start; they may be those of another process with this node id.
  bool is_behind = false;
  // Partitions of which this daemon could not read something when it last tried.
  PartitionSet unreadable{};
  // The store is damaged, also if all records can still be read. Set by StatusDesk.
  bool is_damaged = false;
  bool awaits_damage_report = false;  // the first one since the start; likewise
  // An operator has given up what cannot be read: copies from here leave it out. Set by DiskDoubt.
  bool skips_damage = false;
  // No write that this daemon keeps for other owners is older (HLC); 0: it keeps none. Set by
  // Handoff.
  uint64_t kept_hlc = 0;
  // The store hides what this flush and the earlier ones have deleted. Set by the Flusher.
  uint64_t last_flush = 0;
  // A value that has expired later may yet have to be notified, and is not purged. Set by the
  // Reaper.
  uint64_t reaped_until_ms = UINT64_MAX;
  // It refuses new values. Set by the Replica.
  bool is_disk_low = false;
  // As the shell has told. Set by the Node; the parts that write count what they take of the space.
  DiskPace pace = DiskPace::kSound;
  std::optional<DiskSpace> space{};

  DiskRoom room() const {
    return space ? DiskRoom{space->free, space->reserve(), is_disk_low} : DiskRoom();
  }
  bool is_disk_stuck() const { return pace == DiskPace::kStuck; }
  // Notes in `unreadable` how a read of the partition has ended. What is whole was read to its end.
  void note_read(uint32_t partition, const Status& status, bool is_whole);

 private:
  const ClusterState& cluster_;
};

}  // namespace torc::node

// DiskGuard: counts the space that writes take on the disk, and raises the alarms about low space
// and storage errors. Used by the classes of this folder.
#pragma once

#include <cstddef>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/disk_state.h"

namespace torc::node {

class DiskGuard {
 public:
  DiskGuard(Runtime& runtime, DiskState& disk) : runtime_(runtime), disk_(disk) {}

  // Subtracts a write from the free space at once, since the shell reports the disk's real space
  // only a while later.
  void take_room(size_t bytes);
  // Called when DiskState::space has changed. New values are refused while less than the disk's
  // reserve is free.
  void judge_space();

  // Called when storage has finished a request that arrived at `since`. Updates the mean wait for
  // storage, and the alarms.
  void watch(Instant since, bool is_write, const Status& status);

 private:
  Runtime& runtime_;
  DiskState& disk_;
  Instant failed_at_{};
};

}  // namespace torc::node

// DiskGuard: counts the room that writes take on the disk, and raises the alarms about its space
// and its errors. Used by the parts of this room.
#pragma once

#include <cstddef>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/disk_state.h"

namespace torc::node {

class DiskGuard {
 public:
  DiskGuard(Runtime& runtime, DiskState& disk) : runtime_(runtime), disk_(disk) {}

  // A write takes so many bytes, of which the shell tells the Node a while later.
  void take_room(size_t bytes);
  // DiskState::space has changed. New values are refused while less than its reserve is free.
  void judge_space();

  // A request that came then has ended in storage.
  void watch(Instant since, bool is_write, const Status& status);

 private:
  Runtime& runtime_;
  DiskState& disk_;
  Instant failed_at_{};
};

}  // namespace torc::node

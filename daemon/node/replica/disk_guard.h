// DiskGuard: decides whether the disk has room for a record, and raises the alarms about its space
// and its errors. Used by the parts of this room.
#pragma once

#include <cstddef>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/disk_state.h"

namespace torc::node {

class DiskGuard {
 public:
  DiskGuard(Runtime& runtime, DiskState& disk) : runtime_(runtime), disk_(disk) {}

  enum class Write : uint8_t { kValue, kRepair, kDeletion };
  bool has_room(Write write, size_t record_bytes) const;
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

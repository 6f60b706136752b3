// Part: one of the pieces a Node is composed of, which owns timers and storage requests. Whoever
// sets a timer or asks the disk names the Part that is told when it is done, and a cookie of its
// own choice; nothing else has to know of it. Called only by the Node.
#pragma once

#include <cstdint>

#include "storage/requests/request.h"

namespace torc::node {

class Part {
 public:
  virtual ~Part() = default;

  virtual void on_deadline(uint64_t /*cookie*/) {}
  // `result` may be moved from.
  virtual void on_storage_done(uint64_t /*cookie*/, storage::StorageResult& /*result*/) {}
};

}  // namespace torc::node

// RunMemory: the part of the daemon's memory that is set aside for one run. A run that fits into
// its semaphore has a permit for its bytes. A larger one has the only place for such runs instead,
// and asks for nothing more, so no two runs wait for each other. For the thread of the Node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "daemon/node/base/runtime/permits.h"

namespace torc::node {

class RunMemory {
 public:
  // Asks for so many bytes in all: of `shared`, if that has as many. False: it waits, and
  // `on_grant` follows; the caller then asks again. REQUIRES: it does not wait.
  bool acquire(Permits& permits, Semaphore& shared, size_t bytes, uint32_t connection,
               std::function<void()> on_grant);

  bool is_waiting() const { return permit_.is_waiting() || place_.is_waiting(); }
  bool is_oversized() const { return place_.bytes() != 0; }
  // SIZE_MAX for an oversized run.
  size_t bytes() const { return is_oversized() ? SIZE_MAX : permit_.bytes(); }

 private:
  Permit permit_;
  Permit place_;
};

}  // namespace torc::node

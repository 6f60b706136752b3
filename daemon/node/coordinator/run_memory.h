// RunMemory: the part of the daemon's memory that is set aside for one run. A run that fits into
// its semaphore has a permit for its bytes. A larger, *oversized* run has the only place for such
// runs instead, and asks for nothing more, so no two runs wait for each other. Only the Node's
// thread uses it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "daemon/node/base/runtime/permits.h"

namespace torc::node {

class RunMemory {
 public:
  // Asks for so many bytes in all, from `shared` if its limit allows that. Returns false if the run
  // has to wait: `on_grant` is called later, and the caller must then ask again. REQUIRES:
  // !is_waiting().
  bool acquire(Permits& permits, Semaphore& shared, size_t bytes, uint32_t connection,
               std::function<void()> on_grant);

  bool is_waiting() const { return permit_.is_waiting() || place_.is_waiting(); }
  bool is_oversized() const { return place_.bytes() != 0; }
  // Returns the bytes that the run may use, which is SIZE_MAX for an oversized run.
  size_t bytes() const { return is_oversized() ? SIZE_MAX : permit_.bytes(); }

 private:
  Permit permit_;
  Permit place_;
};

}  // namespace torc::node

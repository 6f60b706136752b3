#include "daemon/node/coordinator/run_memory.h"

#include <utility>

namespace torc::node {

bool RunMemory::acquire(Permits& permits, Semaphore& shared, size_t bytes, uint32_t connection,
                        std::function<void()> on_grant) {
  if (bytes <= shared.limit() && !is_oversized())
    return shared.acquire(permit_, bytes, connection, std::move(on_grant));
  // A run that cannot begin again waits here with the permit for what it has taken so far.
  if (!permits.oversized_runs.acquire(place_, 1, connection, std::move(on_grant))) return false;
  permit_ = {};
  return true;
}

}  // namespace torc::node

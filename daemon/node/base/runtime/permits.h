// Permits: the semaphores of a Node. Whatever has more than kSmallBytesMax holds a permit for its
// size. Work takes them in the order in which they stand here, after that of its client
// (resp/budget.h), so none waits for another in a circle. Owned by the Runtime.
#pragma once

#include <algorithm>
#include <cstddef>

#include "daemon/node/base/util/semaphore.h"

namespace torc::node {

struct Permits {
  // Small writes share the log with large ones, and wait for so many bytes of them.
  static constexpr size_t kWriteBytesMax = 16 << 20;

  explicit Permits(size_t bytes_each)
      : records(bytes_each),
        runs(bytes_each),
        script_runs(bytes_each),
        repairs(bytes_each),
        serving(bytes_each),
        arrivals(bytes_each),
        writes(std::min(bytes_each, kWriteBytesMax)) {}

  Semaphore records;      // that commands read and write back
  Semaphore runs;         // the pages that commands go through, and what they make of them
  Semaphore script_runs;  // the same for large scripts, which keep theirs while others take turns
  Semaphore repairs;      // the same for heals, which can take minutes on a slow link
  Semaphore serving;      // records that other daemons read, until they have pulled them
  Semaphore arrivals;     // all else that is pulled; a write until it is durable
  Semaphore writes;       // in the queue of the disk
  // These two count runs: scripts that pause, and any that is too large for its semaphore above.
  Semaphore scripts{16};
  Semaphore oversized_runs{1};

  // As Semaphore::grant().
  bool grant() {
    bool has_granted = false;
    for (Semaphore* const one : {&writes, &arrivals, &serving, &repairs, &oversized_runs,
                                 &script_runs, &runs, &records, &scripts})
      has_granted |= one->grant();
    return has_granted;
  }
  size_t held() const {
    return records.held() + runs.held() + script_runs.held() + repairs.held() + serving.held() +
           arrivals.held();
  }
};

}  // namespace torc::node

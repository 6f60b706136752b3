// Waiter: lets the steps of a long run wait in place, for what they lack or for their turn. The
// thread does other work meanwhile. Once the run is dropped, no call waits any more and each one
// fails; the steps must then end soon, with any outcome.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/values/footprint.h"

namespace torc::node {

// This returns the CPU time of the calling thread. The shell sets it before any script runs.
// Without it, as in the simulator, a run is deterministic.
inline uint64_t (*thread_time_ns)() = nullptr;

class Waiter {
 public:
  // Waits for the pages that the run has lacked so far.
  virtual bool await_pages() = 0;
  // With `awaits`, the run waits from now on for each missing page as soon as it looks for it.
  virtual void await_each_page(bool awaits) = 0;
  // Lets other scripts run.
  virtual bool await_turn() = 0;
  // Returns once the daemon has set memory aside for the pages, the footprint, and so many more
  // bytes that are about to be taken. A run that asks for more than any run may have is dropped.
  virtual bool await_room(size_t more_bytes) = 0;
  // Returns the same as a ReceiverCount.
  virtual int64_t await_receivers(const pb::Publication& publication) = 0;
  // Returns this daemon's answer, which is never an error and stays valid until the next question.
  // A later run of the batch gets the same answer for the same `words`.
  virtual const Reply* await_answer(std::string_view words, Request question) = 0;

  uint64_t waited_ns = 0;  // So much of thread_time_ns() has passed while the run waited.
  Footprint footprint;

 protected:
  ~Waiter() = default;
};

}  // namespace torc::node

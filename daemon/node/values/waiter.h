// Waiter: lets the steps of a long run wait where they are, for what they lack or for their turn.
// The thread does other work meanwhile. Once the run is dropped, nothing waits and each call fails:
// the steps are then to end soon, with any outcome.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/values/footprint.h"

namespace torc::node {

// The CPU time of this thread. The shell sets it before there is any script; without it, as in the
// simulator, a run is repeatable.
inline uint64_t (*thread_time_ns)() = nullptr;

class Waiter {
 public:
  // Those that the run has lacked so far.
  virtual bool await_pages() = 0;
  // From now on a page is awaited as soon as it is looked for; or not.
  virtual void await_each_page(bool awaits) = 0;
  // Lets other scripts run.
  virtual bool await_turn() = 0;
  // Returns when the daemon has set memory aside for the pages, the footprint, and so many bytes
  // more that are about to be taken. A run that asks for more than any may have is dropped.
  virtual bool await_room(size_t more_bytes) = 0;
  // As ReceiverCount.
  virtual int64_t await_receivers(const pb::Publication& publication) = 0;
  // The answer of this daemon, which is no error; valid until the next question. A later run of the
  // batch gets the same one for the same `words`.
  virtual const Reply* await_answer(std::string_view words, Request question) = 0;

  uint64_t waited_ns = 0;  // of thread_time_ns()
  Footprint footprint;

 protected:
  ~Waiter() = default;
};

}  // namespace torc::node

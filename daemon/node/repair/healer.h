// Healer: lets the tasks of this room await requests that work on single keys. The Coordinator
// executes them like clients' requests.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <variant>
#include <vector>

#include "daemon/node/base/runtime/await.h"
#include "daemon/node/coordinator/coordinator.h"
#include "daemon/node/scans/range_fetcher.h"

namespace torc::node {

// Else it has to be asked again, later.
inline bool has_succeeded(const Reply& reply) {
  return !std::holds_alternative<ErrorReply>(reply);
}

class Healer {
 public:
  // Hears each reply of several. False: that one counts as failed.
  using Judge = std::function<bool(const Reply&)>;

  // Runs commands, so many at once, until one has failed.
  class Window {
   public:
    Window(Healer& healer, size_t size) : healer_(healer), size_(size), running_(healer.runtime_) {}

    // Waits for room. False: one has failed, and this one is not run.
    Task<bool> add(Command command, Judge judge = has_succeeded);
    // Waits for all that run. False: one has failed.
    Task<bool> join();

   private:
    Task<> run(Command command, Judge judge);

    Healer& healer_;
    const size_t size_;
    bool has_failed_ = false;
    TaskGroup running_;
  };

  Healer(Runtime& runtime, Coordinator& coordinator, RangeFetcher& ranges,
         HandoffSender& handoff_sender)
      : runtime_(runtime),
        coordinator_(coordinator),
        ranges_(ranges),
        handoff_sender_(handoff_sender) {}

  Task<Reply> run(Command command);
  // Makes the living owners of each key equal, in a Window.
  Task<bool> heal(std::vector<std::string> keys, std::vector<NodeId> left_out, size_t at_once,
                  Judge judge);
  // The keys from a position on whose records differ between the owners: a ScanReply with the
  // position to go on at.
  Task<Reply> find_differences(uint32_t partition, RangeQuery query);
  // As Recovery::decide.
  Task<Reply> decide(std::string name);

  // Gives the owners a write that was kept for them; `request.kept_under` is its version. A
  // PutReply when a quorum of them has it, or something newer. If they have purged beyond it, it
  // gets a new version only with `request.written_at_ms`; else that counts as newer. Or it is a
  // CausalPutRequest that was `sent`.
  Task<Reply> hand_off(Request request);
  // Has other members keep a write that was kept here. A PutReply when enough of them do.
  Task<Reply> relay(pb::KeptWrite write);

 private:
  Runtime& runtime_;
  Coordinator& coordinator_;
  RangeFetcher& ranges_;
  HandoffSender& handoff_sender_;
};

}  // namespace torc::node

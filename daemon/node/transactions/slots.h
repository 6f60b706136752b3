// Slots: the reserved keys that hold the decisions on transactions, and the requests about them. A
// daemon uses first those whose first owner it is, so that coordinators seldom meet.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/runtime.h"
#include "storage/decision_slots.h"

namespace torc::node {

using storage::kSlots;
using storage::slot_key;
using storage::staged_key;

// A request to the slot of this lock. Further fields are set through the second function.
AtomicRequest decide_request(uint32_t slot, const std::string& lock, pb::Decide::Verb verb);
inline pb::Decide& decide_of(AtomicRequest& request) {
  return *request.command.mutable_steps(0)->mutable_decide();
}
// Nullopt if the request has failed.
std::optional<pb::Decision> decision_in(const Reply& reply);

AtomicRequest unlock_request(const std::string& lock, std::string key,
                             std::optional<pb::Written> written);
// Without a value it deletes.
PutRequest staging_request(std::string key, std::optional<std::string> value);
// In place of the coordinator: unlocks a key as the decision has it. `then` is told whether the
// lock is gone.
void unlock_as_decided(Runtime& runtime, const std::string& lock, pb::Decision::Key key,
                       const std::function<void(bool)>& then);

class Slots {
 public:
  struct Slot {
    uint32_t number = 0;
    std::string spent{};  // the lock of its last use here, if that stands nowhere any more
  };

  Slots(Runtime& runtime, const ClusterState& cluster) : runtime_(runtime), cluster_(cluster) {}

  // REQUIRES: fewer than kSlots are taken.
  Slot take();
  // One that is not known to be free is the last to be taken again.
  void give_back(Slot slot, bool is_free);

 private:
  Runtime& runtime_;
  const ClusterState& cluster_;
  std::deque<Slot> slots_;
  uint64_t epoch_ = 0;  // by whose ring they were put in order
};

}  // namespace torc::node

// LockResolver: takes the commands that have met the lock of a transaction, asks the decision, and
// gives them back to the AtomicDesk; README.md has the table. Driven by its Node, and by its inner
// requests.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "daemon/node/atomic/atomic_desk.h"
#include "daemon/node/base/runtime.h"

namespace torc::node {

class LockResolver {
 public:
  // A transaction that has held a writer up for so long is taken to have lost its coordinator.
  static constexpr Duration kPatience = std::chrono::seconds(2);

  LockResolver(Runtime& runtime, AtomicDesk& desk) : runtime_(runtime), desk_(desk) {}

  void on_locked(AtomicDesk::Locked locked);
  size_t running() const { return waiting_.size(); }

 private:
  struct Waiter {
    AtomicDesk::Locked locked;
    pb::Lock holder{};
    Instant since{};
    Deadlines::Handle timer = 0;  // for its deadline
  };

  // These do nothing when the waiter has had its answer.
  void ask(uint64_t number);
  void on_decision(uint64_t number, std::optional<pb::Decision> decision);
  void go_on(uint64_t number);
  void finish(uint64_t number, Reply reply);

  bool may_abort(const Waiter& waiter) const;
  Waiter take(uint64_t number);

  Runtime& runtime_;
  AtomicDesk& desk_;
  std::map<uint64_t, Waiter> waiting_;
  uint64_t last_number_ = 0;
};

}  // namespace torc::node

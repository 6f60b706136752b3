// LockResolver: takes the commands that have met the lock of a transaction, asks the decision, and
// gives them back to the Coordinator; README.md has the table. All that wait for one lock share
// each question. Driven by its Node, and by its inner requests.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/runtime.h"
#include "daemon/node/coordinator/coordinator.h"

namespace torc::node {

class LockResolver {
 public:
  // A transaction that has held a writer up for so long is taken to have lost its coordinator.
  // A large one has longer.
  static constexpr Duration kPatience = std::chrono::seconds(2);

  LockResolver(Runtime& runtime, Coordinator& coordinator)
      : runtime_(runtime), coordinator_(coordinator) {}

  void on_locked(CommandOutcome locked);
  size_t running() const { return waiting_.size(); }

 private:
  struct Waiter {
    CommandOutcome locked;
    Deadlines::Handle timer = 0;  // for its deadline
  };
  // Waiters by their numbers; some may have had their answer since.
  using Numbers = std::vector<uint64_t>;
  struct Holder {
    pb::Lock lock{};
    Instant since{};
    Numbers waiters{};            // for the next question
    Deadlines::Handle timer = 0;  // until that; 0: one is running
  };

  void wait(const std::string& lock, uint64_t number);
  void ask(const std::string& lock);
  bool may_abort(const Waiter& waiter, const Holder& holder) const;
  // Without a state the question has failed.
  void on_decision(const std::string& lock, const Numbers& asked,
                   std::optional<pb::Decision::State> state);
  // The transaction will not commit any more, or has.
  void on_ended(uint64_t number, bool is_committed);
  // Unlocks the key in place of the coordinator.
  void help(const std::string& lock, const std::string& key, uint64_t number);
  void on_helped(const std::string& lock, const std::string& key, bool is_unlocked);

  // These do nothing when the waiter has had its answer.
  void go_on(uint64_t number);
  void finish(uint64_t number, Reply reply);
  Waiter take(uint64_t number);

  Runtime& runtime_;
  Coordinator& coordinator_;
  std::map<uint64_t, Waiter> waiting_;
  std::map<std::string, Holder> holders_;                          // by lock
  std::map<std::pair<std::string, std::string>, Numbers> helped_;  // by lock and key
  uint64_t last_number_ = 0;
};

}  // namespace torc::node

#include "daemon/node/transactions/lock_resolver.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "daemon/node/transactions/slots.h"

namespace torc::node {

void LockResolver::on_locked(AtomicDesk::Locked locked) {
  if (locked.unless_committed && !runtime_.keeps(Rule::kReadAsksDecision))
    return desk_.finish(locked.turn, *std::move(locked.unless_committed));
  const uint64_t number = ++last_number_;
  Waiter& waiter = waiting_[number] = {.locked = std::move(locked), .since = runtime_.now.at};
  std::ignore = waiter.holder.ParseFromString(waiter.locked.lock);
  waiter.timer = runtime_.inner.at(waiter.locked.turn.deadline, [this, number] {
    finish(number, ErrorReply{ErrorReply::kUnavailable,
                              "a transaction holds the key, and has not let it go in time"});
  });
  ask(number);
}

bool LockResolver::may_abort(const Waiter& waiter) const {
  if (waiter.locked.unless_committed) return false;
  if (runtime_.now.at - waiter.since >= kPatience) return true;
  // Only the younger waits for the older, so no two wait for each other.
  const pb::AtomicStep& step = waiter.locked.turn.command.command.steps(0);
  pb::Lock own;
  return step.kind() == pb::AtomicStep::LOCK && own.ParseFromString(step.value()) &&
         std::pair(own.age(), own.node()) < std::pair(waiter.holder.age(), waiter.holder.node());
}

void LockResolver::ask(uint64_t number) {
  const auto found = waiting_.find(number);
  if (found == waiting_.end()) return;
  const Waiter& waiter = found->second;
  const bool aborts = may_abort(waiter);
  if (aborts && !runtime_.keeps(Rule::kAbortFirst)) return on_decision(number, pb::Decision());
  AtomicRequest request = decide_request(waiter.holder.slot(), waiter.locked.lock,
                                         aborts ? pb::Decide::ABORT : pb::Decide::ASK);
  decide_of(request).set_wanted_key(waiter.locked.turn.command.key);
  runtime_.inner.ask(std::move(request), waiter.locked.turn.deadline,
                     [this, number](Reply& reply) { on_decision(number, decision_in(reply)); });
}

void LockResolver::on_decision(uint64_t number, std::optional<pb::Decision> decision) {
  const auto found = waiting_.find(number);
  if (found == waiting_.end()) return;
  AtomicDesk::Locked& locked = found->second.locked;
  if (!decision || decision->state() == pb::Decision::PENDING) {
    if (decision && locked.unless_committed)
      return finish(number, *std::move(locked.unless_committed));
    const Duration pause =
        std::clamp<Duration>((runtime_.now.at - found->second.since) / 4,
                             std::chrono::milliseconds(1), std::chrono::milliseconds(100));
    runtime_.inner.at(runtime_.now.at + pause, [this, number] { ask(number); });
    return;
  }
  pb::Decision::Key key;
  if (decision->state() == pb::Decision::COMMITTED && decision->keys_size() == 1)
    key = std::move(*decision->mutable_keys(0));
  key.set_name(locked.turn.command.key);
  AtomicRequest unlock = unlock_request(locked.lock, std::move(key));
  pb::AtomicCommand& command = locked.turn.command.command;
  // In one step with a write, so that no other lock comes between; unless both are too large.
  if (!locked.unless_committed && unlock.command.ByteSizeLong() <= kSmallBytesMax) {
    *command.mutable_unlock() = std::move(*unlock.command.mutable_unlock());
    return go_on(number);
  }
  command.set_met_lock(locked.lock);
  runtime_.inner.ask(std::move(unlock), locked.turn.deadline, [this, number](Reply& reply) {
    if (std::holds_alternative<AtomicReply>(reply)) return go_on(number);
    on_decision(number, std::nullopt);
  });
}

LockResolver::Waiter LockResolver::take(uint64_t number) {
  Waiter waiter = std::move(waiting_.extract(number).mapped());
  runtime_.inner.cancel(waiter.timer);
  return waiter;
}

void LockResolver::go_on(uint64_t number) {
  if (waiting_.contains(number)) desk_.on_request(take(number).locked.turn);
}

void LockResolver::finish(uint64_t number, Reply reply) {
  if (waiting_.contains(number)) desk_.finish(take(number).locked.turn, std::move(reply));
}

}  // namespace torc::node

#include "daemon/node/transactions/lock_resolver.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "daemon/node/transactions/slots.h"

namespace torc::node {

void LockResolver::on_locked(CommandOutcome locked) {
  if (locked.outcome.reply && !runtime_.keeps(Rule::kReadAsksDecision))
    return runtime_.answer(locked.command.id, *std::move(locked.outcome.reply));
  const uint64_t number = ++last_number_;
  Waiter& waiter = waiting_[number] = {.locked = std::move(locked)};
  waiter.timer = runtime_.inner.at(waiter.locked.command.deadline, [this, number] {
    finish(number, ErrorReply{ErrorReply::kUnavailable,
                              "a transaction holds the key, and is slow, or the owners of its "
                              "decision do not answer: see torc status"});
  });
  wait(waiter.locked.outcome.lock, number);
}

void LockResolver::wait(const std::string& lock, uint64_t number) {
  const auto [at, is_new] = holders_.try_emplace(lock);
  Holder& holder = at->second;
  holder.waiters.push_back(number);
  if (is_new) {
    std::ignore = holder.lock.ParseFromString(lock);
    holder.since = runtime_.now.at;
  }
  const Waiter& waiter = waiting_.at(number);
  const bool is_urgent = waiter.locked.outcome.reply || may_abort(waiter, holder);
  if (!is_new && (holder.timer == 0 || !is_urgent)) return;
  runtime_.inner.cancel(holder.timer);
  ask(lock);
}

bool LockResolver::may_abort(const Waiter& waiter, const Holder& holder) const {
  if (waiter.locked.outcome.reply) return false;
  const Duration patience = kPatience + std::chrono::milliseconds(holder.lock.more_ms());
  if (runtime_.now.at - holder.since >= patience) return true;
  // Only the younger waits for the older, so no two wait for each other.
  const auto* const atomic = waiter.locked.command.as<AtomicRequest>();
  if (atomic == nullptr) return false;
  const pb::AtomicStep& step = atomic->command.steps(0);
  pb::Lock own;
  return step.kind() == pb::AtomicStep::LOCK && own.ParseFromString(step.value()) &&
         std::pair(own.age(), own.node()) < std::pair(holder.lock.age(), holder.lock.node());
}

// An answer counts only for those who had met the lock before the question.
void LockResolver::ask(const std::string& lock) {
  Holder& holder = holders_.at(lock);
  holder.timer = 0;
  Numbers asked = std::exchange(holder.waiters, {});
  std::erase_if(asked, [this](uint64_t number) { return !waiting_.contains(number); });
  if (asked.empty()) {
    holders_.erase(lock);
    return;
  }
  const bool aborts = std::ranges::any_of(
      asked, [&](uint64_t number) { return may_abort(waiting_.at(number), holder); });
  const bool only_pretends = aborts && !runtime_.keeps(Rule::kAbortFirst);
  const auto verb = aborts && !only_pretends ? pb::Decide::ABORT : pb::Decide::ASK;
  runtime_.inner.ask(decide_request(holder.lock.slot(), lock, verb), {},
                     [this, lock, asked, only_pretends](Reply& reply) {
                       const auto decision = only_pretends ? pb::Decision() : decision_in(reply);
                       on_decision(lock, asked,
                                   decision ? std::optional(decision->state()) : std::nullopt);
                     });
}

void LockResolver::on_decision(const std::string& lock, const Numbers& asked,
                               std::optional<pb::Decision::State> state) {
  Holder& holder = holders_.at(lock);
  const bool has_newcomers = !holder.waiters.empty();
  for (const uint64_t number : asked) {
    const auto found = waiting_.find(number);
    if (found == waiting_.end()) continue;
    std::optional<Reply>& read = found->second.locked.outcome.reply;
    if (state && state != pb::Decision::PENDING) {
      on_ended(number, state == pb::Decision::COMMITTED);
    } else if (state && read) {
      finish(number, *std::move(read));
    } else {
      holder.waiters.push_back(number);
    }
  }
  if (holder.waiters.empty() || (has_newcomers && state)) return ask(lock);
  const Duration pause =
      std::clamp<Duration>((runtime_.now.at - holder.since) / 4, std::chrono::milliseconds(1),
                           std::chrono::milliseconds(100));
  holder.timer = runtime_.inner.at(runtime_.now.at + pause, [this, lock] { ask(lock); });
}

void LockResolver::on_ended(uint64_t number, bool is_committed) {
  CommandOutcome& locked = waiting_.at(number).locked;
  Command& command = locked.command;
  if (!is_committed && !locked.outcome.reply) {
    // In one step with the write, so that no other lock comes between.
    command.aborted_lock = locked.outcome.lock;
    return go_on(number);
  }
  // As a rule the coordinator has unlocked the key by now.
  if (command.met_lock == locked.outcome.lock)
    return help(locked.outcome.lock, command.key(), number);
  command.met_lock = locked.outcome.lock;
  go_on(number);
}

void LockResolver::help(const std::string& lock, const std::string& key, uint64_t number) {
  Numbers& waiters = helped_[{lock, key}];
  waiters.push_back(number);
  if (waiters.size() > 1) return;
  AtomicRequest request = decide_request(holders_.at(lock).lock.slot(), lock, pb::Decide::ASK);
  decide_of(request).set_wanted_key(key);
  runtime_.inner.ask(std::move(request), {}, [this, lock, key](Reply& reply) {
    auto decision = decision_in(reply);
    if (!decision) return on_helped(lock, key, false);
    pb::Decision::Key found;
    if (decision->keys_size() == 1) found = std::move(*decision->mutable_keys(0));
    found.set_name(key);
    unlock_as_decided(runtime_, lock, std::move(found),
                      [this, lock, key](bool is_unlocked) { on_helped(lock, key, is_unlocked); });
  });
}

void LockResolver::on_helped(const std::string& lock, const std::string& key, bool is_unlocked) {
  const Numbers waiters = std::move(helped_.extract({lock, key}).mapped());
  const auto try_again = [this, waiters] {
    for (const uint64_t number : waiters) go_on(number);
  };
  if (is_unlocked) return try_again();
  runtime_.inner.at(runtime_.now.at + std::chrono::milliseconds(100), try_again);
}

LockResolver::Waiter LockResolver::take(uint64_t number) {
  Waiter waiter = std::move(waiting_.extract(number).mapped());
  runtime_.inner.cancel(waiter.timer);
  return waiter;
}

void LockResolver::go_on(uint64_t number) {
  if (waiting_.contains(number)) coordinator_.run(take(number).locked.command);
}

void LockResolver::finish(uint64_t number, Reply reply) {
  if (waiting_.contains(number)) runtime_.answer(take(number).locked.command.id, std::move(reply));
}

}  // namespace torc::node

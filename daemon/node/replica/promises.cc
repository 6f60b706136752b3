#include "daemon/node/replica/promises.h"

#include <algorithm>
#include <cassert>

#include "storage/hlc.h"

namespace torc::node {

void Promises::raise_floor(uint64_t hlc) {
  if (keeps_floor_) floor_ = std::max(floor_, hlc);
  count_all_as_written(hlc);
}

void Promises::count_all_as_written(uint64_t hlc) {
  steady_from_ = writes_ = std::max(writes_ + 1, hlc);
}

Promises::Answer Promises::ask(KeyId key, const storage::Version& ballot, bool reads, Instant now,
                               Instant until, bool holds, bool gives_way) {
  // As long as an attempt usually needs to try again.
  constexpr uint64_t kContendedFor = storage::Hlc::from_ms(2000);
  const auto at = make_busy(key);
  Busy& busy = at->second;
  if (ballot == busy.promise) {
    if (busy.locked_until != Instant()) busy.locked_until = until;
  } else if (ballot.hlc <= std::max(busy.promise.hlc, floor_)) {
    forget_if_idle(at);
    return {Answer::kRefused};
  } else if ((gives_way && busy.locked_until > now) ||
             (holds && (busy.locked_until > now || (busy.hold && busy.stores == 0)))) {
    return {Answer::kHeld};
  } else if (busy.stores > 0 || busy.locked_until > now) {
    return {.verdict = Answer::kWaits, .until = busy.stores > 0 ? kNever : busy.locked_until};
  } else {
    busy.promise = ballot;
    busy.locked_until = until;
    if (holds) {
      ++holds_;
      busy.hold = ballot;
      busy.held_at = now;
    }
  }
  if (reads) busy.read_at = ballot.hlc;
  return {.verdict = Answer::kGranted,
          .is_contended = ballot.hlc - busy.read_at < kContendedFor,
          .meets_hold = busy.hold && busy.hold != ballot};
}

Promises::Answer Promises::read(KeyId key, Instant now) const {
  const auto at = busy_.find(key);
  if (at == busy_.end() || !at->second.hold) return {Answer::kGranted};
  const Busy& busy = at->second;
  if (busy.stores > 0) return {Answer::kWaits};
  if (busy.locked_until <= now) return {Answer::kHeld};
  return {.verdict = Answer::kWaits, .until = busy.locked_until};
}

void Promises::end_hold(KeyId key, const storage::Version& ballot) {
  const auto at = busy_.find(key);
  if (at == busy_.end() || at->second.hold != ballot) return;
  drop_hold(at->second);
  forget_if_idle(at);
}

void Promises::drop_hold(Busy& busy) {
  if (busy.hold) --holds_;
  busy.hold = {};
}

bool Promises::is_steady(KeyId key, uint64_t count) const {
  if (count < steady_from_) return false;
  if (const auto at = busy_.find(key);
      at != busy_.end() && (at->second.stores > 0 || at->second.hold)) {
    return false;
  }
  return count >= writes_ || slots_[key % slot_count_].written <= count;
}

void Promises::lock_until(KeyId key, const storage::Version& ballot, Instant until) {
  const auto at = busy_.find(key);
  if (at == busy_.end() || at->second.promise != ballot || at->second.locked_until == Instant())
    return;
  at->second.locked_until = until;
  forget_if_idle(at);
}

Promises::Passage Promises::judge_store(KeyId key, uint64_t version) const {
  uint64_t promise = 0;
  uint64_t floor = floor_;
  if (const auto at = busy_.find(key); at != busy_.end()) {
    promise = at->second.promise.hlc;
  } else if (!slots_.empty()) {
    const Slot& slot = slots_[key % slot_count_];
    slot.key == key ? promise = slot.promise : floor = std::max(floor, slot.floor);
  }
  if (version < promise) return Passage::kPromised;
  return version == promise || version >= floor ? Passage::kFree : Passage::kForgotten;
}

void Promises::begin_store(KeyId key, uint64_t version) {
  Busy& busy = make_busy(key)->second;
  ++busy.stores;
  if (version < busy.promise.hlc) return;
  busy.promise = {version, {}};
  busy.locked_until = {};
}

void Promises::begin_intent(KeyId key, const storage::Version& ballot, Instant until) {
  Busy& busy = make_busy(key)->second;
  ++busy.stores;
  if (ballot != busy.promise && ballot.hlc <= busy.promise.hlc) return;
  busy.promise = ballot;
  busy.locked_until = until;
}

void Promises::end_store(KeyId key, uint64_t stored) {
  const auto at = busy_.find(key);
  assert(at != busy_.end() && at->second.stores > 0);
  --at->second.stores;
  slots_[key % slot_count_].written = ++writes_;
  if (stored >= at->second.hold.hlc) drop_hold(at->second);
  forget_if_idle(at);
}

void Promises::sweep(Instant now) {
  // No request lasts so long.
  constexpr Duration kHoldMax = std::chrono::seconds(30);
  const auto is_lapsed = [now](const Busy& busy) {
    return busy.locked_until != Instant() && busy.locked_until <= now;
  };
  const auto is_old = [&](const Busy& busy) { return busy.hold && now - busy.held_at > kHoldMax; };
  std::vector<KeyId> due;
  for (const auto& [key, busy] : busy_) {
    if (is_lapsed(busy) || is_old(busy)) due.push_back(key);
  }
  std::ranges::sort(due);  // which of two keys a slot remembers must not depend on the table
  for (const KeyId key : due) {
    const auto at = busy_.find(key);
    if (is_lapsed(at->second)) at->second.locked_until = {};
    if (is_old(at->second)) drop_hold(at->second);
    forget_if_idle(at);
  }
}

Promises::BusyKeys::iterator Promises::make_busy(KeyId key) {
  const auto [at, is_new] = busy_.try_emplace(key);
  if (!is_new) return at;
  if (slots_.empty()) slots_.resize(slot_count_);
  const Slot& slot = slots_[key % slot_count_];
  at->second.promise.hlc = slot.key == key ? slot.promise : slot.floor;
  at->second.read_at = slot.key == key ? slot.read_at : 0;
  return at;
}

void Promises::forget_if_idle(BusyKeys::iterator at) {
  const auto& [key, busy] = *at;
  if (busy.stores > 0 || busy.locked_until != Instant() || busy.hold) return;
  Slot& slot = slots_[key % slot_count_];
  const uint64_t floor = slot.key != key && keeps_floor_ ? slot.promise : 0;
  slot = {key, busy.promise.hlc, busy.read_at, std::max(slot.floor, floor), slot.written};
  busy_.erase(at);
}

}  // namespace torc::node

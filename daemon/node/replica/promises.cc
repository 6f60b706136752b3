#include "daemon/node/replica/promises.h"

#include <algorithm>
#include <cassert>

#include "storage/hlc.h"

namespace torc::node {

void Promises::raise_floor(uint64_t hlc) {
  if (keeps_floor_) floor_ = std::max(floor_, hlc);
}

Promises::Answer Promises::ask(KeyId key, const storage::Version& ballot, bool reads, Instant now,
                               Instant until) {
  // As long as an attempt usually needs to try again.
  constexpr uint64_t kContendedFor = storage::Hlc::from_ms(2000);
  const auto at = make_busy(key);
  Busy& busy = at->second;
  if (ballot == busy.promise) {
    if (busy.locked_until != Instant()) busy.locked_until = until;
  } else if (ballot.hlc <= std::max(busy.promise.hlc, floor_)) {
    forget_if_idle(at);
    return {Answer::kRefused};
  } else if (busy.stores > 0 || busy.locked_until > now) {
    return {.verdict = Answer::kWaits, .until = busy.stores > 0 ? kNever : busy.locked_until};
  } else {
    busy.promise = ballot;
    busy.locked_until = until;
  }
  if (reads) busy.read_at = ballot.hlc;
  return {.verdict = Answer::kGranted, .is_contended = ballot.hlc - busy.read_at < kContendedFor};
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

void Promises::end_store(KeyId key) {
  const auto at = busy_.find(key);
  assert(at != busy_.end() && at->second.stores > 0);
  --at->second.stores;
  forget_if_idle(at);
}

void Promises::sweep(Instant now) {
  std::vector<KeyId> lapsed;
  for (const auto& [key, busy] : busy_) {
    if (busy.locked_until != Instant() && busy.locked_until <= now) lapsed.push_back(key);
  }
  std::ranges::sort(lapsed);  // which of two keys a slot remembers must not depend on the table
  for (const KeyId key : lapsed) lock_until(key, busy_.at(key).promise, {});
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
  if (busy.stores > 0 || busy.locked_until != Instant()) return;
  Slot& slot = slots_[key % slot_count_];
  const uint64_t floor = slot.key != key && keeps_floor_ ? slot.promise : 0;
  slot = {key, busy.promise.hlc, busy.read_at, std::max(slot.floor, floor)};
  busy_.erase(at);
}

}  // namespace torc::node

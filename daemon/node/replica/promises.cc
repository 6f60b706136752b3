#include "daemon/node/replica/promises.h"

#include <algorithm>
#include <cassert>

#include "storage/common/hlc.h"

namespace torc::node {

void Promises::raise_promise_floor(uint64_t hlc) {
  if (keeps_floor_) floor_ = std::max(floor_, hlc);
  count_all_as_written(hlc);
}

void Promises::count_all_as_written(uint64_t hlc) {
  steady_from_ = writes_ = std::max(writes_ + 1, hlc);
}

Promises::Answer Promises::ask(KeyId key, const storage::Version& ballot, bool reads, Instant now,
                               Instant until, bool holds, bool gives_way) {
  // A key counts as contended for as long as a batch usually needs for a retry.
  constexpr uint64_t kContendedFor = storage::Hlc::from_ms(2000);
  Busy& busy = make_busy(key);
  if (ballot == busy.promise) {
    if (busy.locked_until != Instant()) busy.locked_until = until;
  } else if (ballot.hlc <= std::max(busy.promise.hlc, floor_)) {
    forget_if_idle(busy);
    return {Answer::kRefused};
  } else if (const Instant end = end_of_lock(busy);
             (gives_way && end > now) ||
             (holds && (end > now || (busy.hold && busy.stores == 0)))) {
    return {Answer::kBusy};
  } else if (busy.stores > 0 || end > now) {
    return {.verdict = Answer::kWaits, .until = busy.stores > 0 ? kNever : end};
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
  auto* const busy = find(key);
  if (busy == nullptr || !busy->hold) return {Answer::kGranted};
  if (busy->stores > 0) return {Answer::kWaits};
  const Instant end = end_of_lock(*busy);
  return end <= now ? Answer{Answer::kBusy} : Answer{.verdict = Answer::kWaits, .until = end};
}

storage::Version Promises::holder(KeyId key, Instant now) const {
  const Busy* const busy = has_holds() ? find(key) : nullptr;
  const bool stands = busy != nullptr && busy->hold == busy->promise && end_of_lock(*busy) > now;
  return stands ? busy->hold : storage::Version();
}

void Promises::end_hold(KeyId key, const storage::Version& ballot) {
  auto* const busy = find(key);
  if (busy == nullptr || busy->hold != ballot) return;
  drop_hold(*busy);
  forget_if_idle(*busy);
}

void Promises::drop_hold(Busy& busy) {
  if (busy.hold) --holds_;
  busy.hold = {};
}

bool Promises::is_steady(KeyId key, uint64_t count) const {
  if (count < steady_from_) return false;
  if (auto* const busy = find(key); busy != nullptr && (busy->stores > 0 || busy->hold)) {
    return false;
  }
  return count >= writes_ || slots_[key % slot_count_].written <= count;
}

void Promises::renew(const storage::Version& ballot, Instant until, bool runs_long) {
  if (!is_idle()) renewals_[ballot] = {until, runs_long};
}

bool Promises::is_locked_for_long(KeyId key) const {
  const Busy* const busy = find(key);
  const auto renewal = busy != nullptr ? renewals_.find(busy->promise) : renewals_.end();
  return renewal != renewals_.end() && renewal->second.runs_long;
}

void Promises::release(KeyId key, const storage::Version& ballot) {
  auto* const busy = find(key);
  if (busy == nullptr || busy->promise != ballot) return;
  busy->locked_until = {};
  forget_if_idle(*busy);
}

Instant Promises::end_of_lock(const Busy& busy) const {
  if (busy.locked_until == Instant()) return {};
  const auto renewal = renewals_.find(busy.promise);
  return renewal == renewals_.end() ? busy.locked_until
                                    : std::max(busy.locked_until, renewal->second.until);
}

Promises::Passage Promises::judge_store(KeyId key, uint64_t version) const {
  uint64_t promise = 0;
  uint64_t floor = floor_;
  if (auto* const busy = find(key); busy != nullptr) {
    promise = busy->promise.hlc;
  } else if (!slots_.empty()) {
    const Slot& slot = slots_[key % slot_count_];
    slot.key == key ? promise = slot.promise : floor = std::max(floor, slot.floor);
  }
  if (version < promise) return Passage::kPromised;
  return version == promise || version >= floor ? Passage::kFree : Passage::kForgotten;
}

void Promises::begin_store(KeyId key, uint64_t version) {
  Busy& busy = make_busy(key);
  ++busy.stores;
  if (version < busy.promise.hlc) return;
  busy.promise = {version, {}};
  busy.locked_until = {};
}

void Promises::begin_intent(KeyId key, const storage::Version& ballot, Instant until) {
  Busy& busy = make_busy(key);
  ++busy.stores;
  if (ballot != busy.promise && ballot.hlc <= busy.promise.hlc) return;
  busy.promise = ballot;
  busy.locked_until = until;
}

void Promises::end_store(KeyId key, uint64_t stored) {
  auto* const busy = find(key);
  assert(busy != nullptr && busy->stores > 0);
  --busy->stores;
  slots_[key % slot_count_].written = ++writes_;
  if (stored >= busy->hold.hlc) drop_hold(*busy);
  forget_if_idle(*busy);
}

void Promises::sweep(Instant now) {
  // No request lasts this long, so an older hold is left over and can go.
  constexpr Duration kHoldMax = std::chrono::seconds(30);
  const auto is_lapsed = [&](const Busy& busy) {
    return busy.locked_until != Instant() && busy.locked_until <= now &&
           !renewals_.contains(busy.promise);
  };
  std::erase_if(renewals_, [now](const auto& renewal) { return renewal.second.until <= now; });
  const auto is_old = [&](const Busy& busy) { return busy.hold && now - busy.held_at > kHoldMax; };
  std::vector<KeyId> due;
  for (const Busy& busy : busy_) {
    if (is_lapsed(busy) || is_old(busy)) due.push_back(busy.key);
  }
  // Which of two keys a slot remembers must not depend on their places in `busy_`.
  std::ranges::sort(due);
  for (const KeyId key : due) {
    Busy& busy = *find(key);
    if (is_lapsed(busy)) busy.locked_until = {};
    if (is_old(busy)) drop_hold(busy);
    forget_if_idle(busy);
  }
  if (!is_idle()) return;
  busy_ = std::vector<Busy>();
  free_ = std::vector<uint32_t>();
  renewals_.clear();
  if (heads_.empty()) return;
  heads_ = std::vector<uint32_t>();
  for (Slot& slot : slots_) slot.busy = kNone;
}

const Promises::Busy* Promises::find(KeyId key) const {
  uint32_t at = is_idle() ? kNone : head_of(key);
  while (at != kNone && busy_[at].key != key) at = busy_[at].next;
  return at != kNone ? &busy_[at] : nullptr;
}

// Adds a free entry. REQUIRES: all entries are in use.
void Promises::grow() {
  if (busy_.size() > 2 * std::max(slot_count_, heads_.size())) {
    heads_.assign(4 * busy_.size() + 1, kNone);
    for (uint32_t at = 0; at < busy_.size(); ++at)
      busy_[at].next = std::exchange(head_of(busy_[at].key), at);
  }
  free_.push_back(static_cast<uint32_t>(busy_.size()));
  busy_.emplace_back();
}

Promises::Busy& Promises::make_busy(KeyId key) {
  if (Busy* const busy = find(key)) return *busy;
  if (slots_.empty()) slots_.resize(slot_count_);
  if (free_.empty()) grow();
  const Slot& slot = slots_[key % slot_count_];
  const uint32_t at = free_.back();
  free_.pop_back();
  return busy_[at] = {.key = key,
                      .next = std::exchange(head_of(key), at),
                      .promise = {slot.key == key ? slot.promise : slot.floor, {}},
                      .read_at = slot.key == key ? slot.read_at : 0};
}

void Promises::forget_if_idle(Busy& busy) {
  if (busy.stores > 0 || busy.locked_until != Instant() || busy.hold) return;
  Slot& slot = slots_[busy.key % slot_count_];
  const uint64_t floor = slot.key != busy.key && keeps_floor_ ? slot.promise : 0;
  slot = {busy.key,     busy.promise.hlc, busy.read_at, std::max(slot.floor, floor),
          slot.written, slot.busy};
  uint32_t* link = &head_of(busy.key);
  while (&busy_[*link] != &busy) link = &busy_[*link].next;
  free_.push_back(std::exchange(*link, busy.next));
}

}  // namespace torc::node

#include "daemon/node/pubsub/sequencer.h"

#include <algorithm>

#include "daemon/node/base/util/key_hash.h"

namespace torc::node {

void Sequencer::add(Events events, Instant now) {
  const bool is_aged = now - young_.began >= kRemembered;
  if (is_aged || young_.versions.size() >= kRememberedKeys) {
    skip_to(old_.highest);
    if (is_aged) stale_ = std::max(stale_, old_.highest);
    old_ = std::exchange(young_, {.began = now});
  }
  Waiting arrived{std::move(events), now + kPatience};
  if (!must_wait(arrived)) return deliver_chain(arrived.events);
  for (const pb::KeyEvents::Key& key : arrived.events->keys())
    arrived.version = std::max(arrived.version, key.version());
  waiting_bytes_ += arrived.bytes = arrived.events->SpaceUsedLong() + sizeof arrived;
  blocked_.insert(blocked(++last_id_, arrived));
  by_version_.emplace(arrived.version, last_id_);
  waiting_.emplace(last_id_, std::move(arrived));
}

Instant Sequencer::advance(Instant now) {
  while (!waiting_.empty()) {
    const Waiting& first = waiting_.begin()->second;
    if (first.until > now && waiting_bytes_ <= kWaitingBytesMax) return first.until;
    // The earliest write, which may be all that the first arrival waits for.
    deliver_chain(take(by_version_.begin()->second));
  }
  return kNever;
}

Sequencer::Blocked Sequencer::blocked(Id id, const Waiting& waiting) {
  const pb::KeyEvents::Key& key = waiting.events->keys(waiting.key);
  return {KeyHash()(key.name()), key.previous(), id};
}

uint64_t Sequencer::last_of(uint64_t hash) const {
  for (const Generation* const generation : {&young_, &old_}) {
    const auto found = generation->versions.find(hash);
    if (found != generation->versions.end()) return found->second;
  }
  return 0;
}

bool Sequencer::must_wait(Waiting& waiting) const {
  for (; waiting.key < waiting.events->keys_size(); ++waiting.key) {
    const pb::KeyEvents::Key& key = waiting.events->keys(waiting.key);
    if (key.previous() > skipped_ && key.previous() > last_of(KeyHash()(key.name()))) return true;
  }
  return false;
}

void Sequencer::deliver_chain(const Events& events) {
  std::vector<Id> woken;
  deliver(*events, woken);
  for (size_t i = 0; i < woken.size(); ++i) {
    const Id id = woken[i];
    if (Waiting& next = waiting_.at(id); must_wait(next)) {
      blocked_.insert(blocked(id, next));
    } else {
      deliver(*take(id), woken);
    }
  }
}

void Sequencer::deliver(const pb::KeyEvents& events, std::vector<Id>& woken) {
  std::vector<bool> is_dropped(events.keys_size());
  for (int i = 0; i < events.keys_size(); ++i) {
    const uint64_t version = events.keys(i).version();
    if (version == 0) continue;
    const uint64_t hash = KeyHash()(events.keys(i).name());
    if (const uint64_t last = last_of(hash); version <= (last != 0 ? last : stale_)) {
      is_dropped[i] = version % 2 == 0;  // weak writes are odd, and have no order
      continue;
    }
    young_.versions[hash] = version;
    young_.highest = std::max(young_.highest, version);
    const auto end = blocked_.upper_bound({hash, version, UINT64_MAX});
    for (auto at = blocked_.lower_bound({hash, 0, 0}); at != end; at = blocked_.erase(at))
      woken.push_back(std::get<2>(*at));
  }
  for (const uint32_t event : events.events()) {
    const uint32_t key = event >> 8;
    if (key < is_dropped.size() && !is_dropped[key])
      deliver_(events.keys(static_cast<int>(key)).name(), static_cast<uint8_t>(event));
  }
}

Sequencer::Events Sequencer::take(Id id) {
  Waiting taken = std::move(waiting_.extract(id).mapped());
  if (taken.key < taken.events->keys_size()) blocked_.erase(blocked(id, taken));
  by_version_.erase({taken.version, id});
  waiting_bytes_ -= taken.bytes;
  return std::move(taken.events);
}

}  // namespace torc::node

// Notices: remembers, for some keys, the newest intent that is known to have committed. A notice is
// kept only in memory, and may be forgotten at any time: a coordinator that misses one recovers the
// transaction instead. Pure; used by the Replica.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "daemon/node/replica/promises.h"

namespace torc::node {

class Notices {
 public:
  explicit Notices(size_t slots) : slot_count_(slots) {}

  void add(Promises::KeyId key, uint64_t ballot) {
    slots_.resize(slot_count_);
    slots_[key % slot_count_] = {key, std::max(ballot, newest(key))};
  }
  // Returns the ballot (its HLC) of the key's newest committed intent, or 0 if none is known.
  uint64_t newest(Promises::KeyId key) const {
    if (slots_.empty()) return 0;
    const Slot& slot = slots_[key % slot_count_];
    return slot.key == key ? slot.ballot : 0;
  }

 private:
  struct Slot {
    Promises::KeyId key = 0;
    uint64_t ballot = 0;
  };

  const size_t slot_count_;
  std::vector<Slot> slots_;  // The slots are allocated with the first notice.
};

}  // namespace torc::node

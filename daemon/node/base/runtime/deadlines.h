// Deadlines: all timers of one Node, in a heap ordered by (deadline, sequence), so equal deadlines
// fire in the order they were set. A timer fires once; cancelling one that has fired is harmless.
// Used only by its Node.
#pragma once

#include <cstdint>
#include <vector>

#include "daemon/node/base/runtime/part.h"
#include "daemon/node/base/util/slot_table.h"
#include "membership/instant.h"

namespace torc::node {

class Deadlines {
 public:
  using Handle = uint64_t;  // 0 is no timer

  struct Due {
    Handle handle;
    Part* part;
    uint64_t cookie;

    void fire() const { part->on_deadline(cookie); }
  };

  // `part` must live as long as the timer.
  Handle set(Instant at, Part& part, uint64_t cookie);
  void cancel(Handle handle);
  Instant next() const;  // kNever when empty
  // Removes and returns the first timer at or before `now`; false when there is none.
  bool pop(Instant now, Due& due);
  size_t size() const { return heap_.size(); }

 private:
  struct Entry {
    Instant at;
    uint64_t sequence;
    Handle handle;
    Part* part;
    uint64_t cookie;

    bool before(const Entry& other) const {
      return at != other.at ? at < other.at : sequence < other.sequence;
    }
  };

  void put(size_t position, const Entry& entry);
  void sift_up(size_t position);
  void sift_down(size_t position);
  void remove(size_t position);

  std::vector<Entry> heap_;
  SlotTable<size_t, 24> positions_;  // in the heap, by handle
  uint64_t sequence_ = 0;
};

}  // namespace torc::node

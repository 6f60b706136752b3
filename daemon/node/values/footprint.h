// Footprint: the memory that a long run holds beside its pages. Whatever takes memory adds it here,
// and then asks Waiter::await_room(). A plain value.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace torc::node {

struct Footprint {
  // A new value is in memory twice: as the steps have made it, and as its record or its pages.
  static constexpr size_t kCopiesOfNewValue = 2;
  // A value that a transaction has read is copied for the steps, for their undoing, and into the
  // intent.
  static constexpr size_t kCopiesOfReadValue = 3;

  size_t read_bytes = 0;    // of the values that transactions have read
  int64_t grown_bytes = 0;  // of all values, by the steps
  size_t key_bytes = 0;     // that it takes to list the keys which the steps have found
  size_t script_bytes = 0;  // of the script that runs, in Lua and in its buffers

  size_t bytes() const {
    return kCopiesOfReadValue * read_bytes +
           kCopiesOfNewValue * static_cast<size_t>(std::max<int64_t>(grown_bytes, 0)) + key_bytes +
           script_bytes;
  }
};

}  // namespace torc::node

// Footprint: the memory that a long run uses beside its pages. Code that takes memory adds it here,
// and then calls Waiter::await_room(). A plain value.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace torc::node {

struct Footprint {
  // A new value is in memory twice: as the steps have made it, and as its record or its pages.
  static constexpr size_t kCopiesOfNewValue = 2;
  // A value that a transaction has read is copied three times: for the steps, for undoing them, and
  // into the intent.
  static constexpr size_t kCopiesOfReadValue = 3;

  size_t read_bytes = 0;    // Transactions have read values of this total size.
  int64_t grown_bytes = 0;  // The steps have grown all values together by so much.
  size_t key_bytes = 0;     // The lists of the keys that the steps have found take so much.
  size_t script_bytes = 0;  // The running script takes so much, in Lua and in its buffers.

  size_t bytes() const {
    return kCopiesOfReadValue * read_bytes +
           kCopiesOfNewValue * static_cast<size_t>(std::max<int64_t>(grown_bytes, 0)) + key_bytes +
           script_bytes;
  }
};

}  // namespace torc::node

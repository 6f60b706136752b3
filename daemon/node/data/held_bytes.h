// HeldBytes: the memory of running requests, and whether there is room for more. Small requests
// have a reserve beyond the limit, so that large ones never keep them out.
#pragma once

#include <cassert>
#include <cstddef>

#include "daemon/node/base/node_config.h"

namespace torc::node {

class HeldBytes {
 public:
  size_t all() const { return all_; }
  size_t large() const { return all_ - small_; }

  // One request's bytes, as a whole.
  void add(size_t bytes) {
    all_ += bytes;
    if (bytes <= kSmallBytesMax) small_ += bytes;
  }
  // As they were added.
  void remove(size_t bytes) {
    assert(bytes <= all_);
    all_ -= bytes;
    if (bytes <= kSmallBytesMax) small_ -= bytes;
  }
  HeldBytes operator+(HeldBytes other) const {
    other.all_ += all_;
    other.small_ += small_;
    return other;
  }

  // Whether a request is small, and the small ones together would hold an eighth of the limit at
  // most.
  bool has_reserve(size_t bytes, size_t bytes_max) const {
    return bytes <= kSmallBytesMax && small_ + bytes <= bytes_max / 8;
  }
  // One request alone always has room.
  bool has_room(size_t bytes, size_t bytes_max) const {
    return all_ == 0 || all_ + bytes <= bytes_max || has_reserve(bytes, bytes_max);
  }

 private:
  size_t all_ = 0;
  size_t small_ = 0;
};

}  // namespace torc::node

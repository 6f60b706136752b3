// How much memory this process has taken from malloc, for tests of what is kept. Under a sanitizer,
// which has a malloc of its own, it is always 0.
#pragma once

#include <malloc.h>

#include <cstddef>

namespace torc {

inline size_t heap_bytes() {
  const struct mallinfo2 info = mallinfo2();
  return info.uordblks + info.hblkhd;
}

}  // namespace torc

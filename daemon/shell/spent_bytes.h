// Gives the memory of the front of a very long string back to the system, while its rest is in use.
#pragma once

#include <sys/mman.h>
#include <unistd.h>

#include <cstddef>
#include <memory>
#include <string>

#include "daemon/resp/budget.h"

namespace torc::shell {

// The bytes before `end` must not be read again. False: their memory stays, as that of any value
// does, since to get it anew for the next one takes time.
inline bool free_front(std::string& bytes, size_t end) {
  if (bytes.size() <= resp::Budget::kValuesBytesMax) return false;
  const auto page = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  void* first = bytes.data();
  return std::align(page, page, first, end) != nullptr &&
         madvise(first, end / page * page, MADV_DONTNEED) == 0;
}

}  // namespace torc::shell

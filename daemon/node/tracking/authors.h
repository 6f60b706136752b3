// Authors: which connection of this daemon has made a write, for NOLOOP. A record names only its
// daemon, and can hold the writes of several clients. So a connection counts as the author only if
// no other one can have written the key under that ballot. All times are HLCs. Pure.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "daemon/node/base/interface/request.h"

namespace torc::node {

class Authors {
 public:
  using Claims = std::vector<uint32_t>;

  // Until `unknown_until` writes may run that began unseen.
  explicit Authors(uint64_t unknown_until) : slots_(kSlots + 1), unknown_until_(unknown_until) {}

  // The result is for end(), when the request is answered.
  Claims begin(uint32_t connection, const Request& request, uint64_t now);
  void end(const Claims& claims, uint64_t now);
  // 0: it is not certain.
  uint32_t author_of(std::string_view key, uint64_t ballot) const;

 private:
  // Keys share slots by their hashes. One more is for requests that can write keys without naming
  // them.
  static constexpr uint32_t kSlots = 1 << 14;

  struct Slot {
    uint32_t connection = 0;  // of all writes after `since`; 0: there were several
    uint32_t running = 0;
    uint64_t since = 0;
    uint64_t until = 0;  // when the last one was answered
  };

  static uint32_t slot_of(std::string_view key);

  std::vector<Slot> slots_;
  uint64_t unknown_until_;
};

}  // namespace torc::node

// KeyOrder: for each key, the last request that is still running, so that the next one can wait for
// it. Keys are compared by a 64-bit hash; a collision only makes one request wait for another.
// Owned by a Pipeline.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

namespace torc::resp {

class KeyOrder {
 public:
  // Makes `sequence` the last request of its key. Returns the previous one if it is still running.
  std::optional<uint32_t> enter(uint64_t key_hash, uint32_t sequence);
  // The request `sequence` has ended.
  void leave(uint64_t key_hash, uint32_t sequence);
  size_t bytes() const { return slots_.size() * sizeof(Slot); }

 private:
  struct Slot {
    uint64_t key_hash = 0;
    uint32_t sequence = 0;
    bool used = false;
  };

  size_t mask() const { return slots_.size() - 1; }
  // The slot of the key, or the free one where it belongs.
  size_t find(uint64_t key_hash) const;
  void grow();

  std::vector<Slot> slots_;  // open addressing, at most half full; the size is a power of two
  size_t used_ = 0;
};

}  // namespace torc::resp

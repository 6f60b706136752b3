// Flushes: to flush a database is to store one number, the epoch of the flush. A record names the
// last flush that its writer knew. If there was a later one, no read finds it, and compactions drop
// it.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string_view>

#include "storage/engine/engine.h"
#include "storage/keys/databases.h"

namespace torc::storage {

// The last flush of each database; 0: none.
using Flushes = std::array<uint64_t, kDatabases>;

// One thread raises them; any number read them beside it.
class FlushMarks {
 public:
  Flushes all() const;
  uint64_t of(Database database) const { return marks_[database]; }
  // Whether it is a client's record from before a flush. Its head is enough.
  bool hides(std::string_view engine_key, std::string_view encoded) const {
    return has_any_ && is_older(engine_key, encoded);
  }

  void raise(const Flushes& flushes);
  // To those that a store holds.
  Status load(Engine& engine);
  Mutation save() const;

 private:
  bool is_older(std::string_view engine_key, std::string_view encoded) const;

  std::array<std::atomic<uint64_t>, kDatabases> marks_{};
  std::atomic<bool> has_any_ = false;
};

}  // namespace torc::storage

// Sweeper: what a compaction does with a record. It drops what is flushed, and the garbage that the
// owners of the partition have agreed to purge, and has expired values shed their bytes
// (garbage.h). One thread raises the marks; any number read them beside it.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "storage/engine/flushes.h"
#include "storage/records/garbage.h"

namespace torc::storage {

// A PurgeMark for each partition, which only rises.
class PurgeMarks {
 public:
  static constexpr uint32_t kPartitionsMax = 1 << 16;  // others have no mark

  // During raise() it can be partly the old mark; the new one covers that, too.
  PurgeMark of(uint32_t partition) const;
  // REQUIRES: it covers the present one; partition < kPartitionsMax.
  void raise(uint32_t partition, const PurgeMark& mark);
  // Whether this is a record, and swept by the mark of its partition.
  bool is_purged(std::string_view engine_key, std::string_view encoded) const;

 private:
  static constexpr uint32_t kBlockMarks = 256;
  struct Mark {
    std::atomic<uint64_t> hlc = 0;
    std::atomic<uint64_t> expired_ms = 0;
  };
  using Block = std::array<Mark, kBlockMarks>;

  std::array<std::atomic<Block*>, kPartitionsMax / kBlockMarks> blocks_{};
  std::vector<std::unique_ptr<Block>> owned_;  // the writer's own
};

struct Sweeper {
  enum class Fate : uint8_t { kKeep, kDrop, kReplace };

  // kReplace: by `marker`.
  Fate judge(std::string_view engine_key, std::string_view encoded, std::string& marker) const;

  // All are durable, the flushes in the topology: a crash does not bring back what a compaction has
  // dropped.
  FlushMarks flushes;
  PurgeMarks marks;
  std::atomic<uint64_t> past_ms = 0;  // the floor of the expiries (ms since the Unix epoch)
};

}  // namespace torc::storage

// KeyCount: counts the live keys of partitions when it is asked, by reading them, so that writes
// need not look at what they replace. The count of a partition is kept until the partition is
// written or one of its keys expires. One thread notes the writes; another counts beside it.
//
// A count goes on until it is exact, with two exceptions. It ends with a sample if the store is
// written meanwhile, or has too many keys. Keys lie in partitions and positions by their hashes, so
// whatever was read first is a fair sample. Where hash tags make the partitions uneven, that holds
// only within each, so each gets a sample of its own.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "storage/engine/engine.h"
#include "storage/requests/request.h"

namespace torc::storage {

class KeyCount {
 public:
  // One step reads about so many small records, or a KiB for each.
  static constexpr uint64_t kStepRecords = 1 << 14;
  // The sample of a store that is being written.
  static constexpr uint32_t kSampleSteps = 4;
  // That of a large store. Its standard error is 1 / sqrt(keys): 0.6 %.
  static constexpr uint64_t kSampleKeys = 1 << 15;
  // The first sample of an uneven partition has so many records, and each further one makes it so
  // many times larger. They are enough when the standard error of their sum is this part of it.
  static constexpr uint64_t kFirstSampleRecords = 16;
  static constexpr uint64_t kSampleGrowth = 4;
  static constexpr double kUnevenErrorMax = 0.01;

  // All after the engine has the change, and before it is acknowledged.
  void note_write(std::string_view engine_key);
  void note_change(uint32_t partition);
  void note_change_of_all();
  // Of clients' keys, so far.
  uint64_t writes() const { return writes_; }

  // One step. What cannot be read is estimated from the rest.
  CountKeysResult count(Engine& engine, const CountKeys& request);

 private:
  // What was read of one partition.
  struct Known {
    KeyTally tally{};
    uint64_t records = 0;  // also those that are no live keys
    uint64_t next = 0;     // the position behind that
    bool is_damaged = false;
    uint64_t changes = 0;            // of the partition, before it was read
    uint64_t from_ms = 0;            // the tally holds from this time
    uint64_t until_ms = UINT64_MAX;  // to the first expiry
    uint64_t round = 0;              // the last count that has used it

    bool is_done() const;
    void add(std::string_view key, std::string_view encoded, uint64_t now_ms);
  };

  void forget_outdated(const CountKeys& request);
  void read(Engine& engine, const CountKeys& request);
  // Those partitions go first of which the smallest part is known.
  void read_uneven(Engine& engine, const CountKeys& request);
  // Neighbouring partitions share one scan, which ends when `work`, in bytes, has reached
  // `work_max`.
  void read_run(Engine& engine, uint32_t first, uint32_t last, uint64_t now_ms, uint64_t& work,
                uint64_t work_max);
  CountKeysResult sum_up(const CountKeys& request) const;
  CountKeysResult sum_up_uneven(const CountKeys& request) const;
  bool is_busy() const { return steps_ >= kSampleSteps && writes_ != writes_before_; }

  static constexpr size_t kCounters = 4096;  // beyond so many, partitions share one
  std::array<std::atomic<uint64_t>, kCounters> changes_{};
  std::atomic<uint64_t> writes_ = 0;

  // The counting thread's own.
  std::vector<Known> known_;  // by partition
  uint64_t round_ = 0;
  uint32_t steps_ = 0;          // of this round
  uint64_t writes_before_ = 0;  // it began
};

}  // namespace torc::storage

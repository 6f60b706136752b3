// PartitionDigest: what a copy of a partition holds, in a few numbers, so that owners can compare
// their copies. Each leaf stands for an equal part of a slice of the positions (key_codec.h) and is
// the sum of the hashes of its records, so the order and the pieces in which they were read do not
// matter. A version has one value, so the hashes leave the values out, and whether they were shed.
// Pure.
#pragma once

#include <bit>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "storage/records/garbage.h"

namespace torc::storage {

// What may need to be finished or deleted, with its newest version (HLC): the keys of intents,
// decisions and dead records that log a value, and for the pages of each generation the key of its
// page 0. A generation that its key here names has kInUse. Each spill (tree/pages.h) is listed too,
// by the key of its first page.
constexpr uint64_t kInUse = UINT64_MAX;
using Leftovers = std::map<std::string, uint64_t>;

// One of `count` equal parts of the positions of a partition.
struct Slice {
  uint32_t index = 0;
  uint32_t count = 1;  // a power of two

  bool is_valid() const { return std::has_single_bit(count) && index < count; }
  bool is_last() const { return index + 1 == count; }
  uint64_t begin() const;
  uint64_t end() const;
  // REQUIRES: `parts` is a power of two, and the slice has so many positions.
  Slice part(uint32_t number, uint32_t parts) const {
    return {index * parts + number, count * parts};
  }
  // Where a position of the slice would lie if the slice were the whole partition.
  uint32_t stretched(uint32_t position) const { return position * count; }

  bool operator==(const Slice&) const = default;
};

struct PartitionDigest {
  struct Leaf {
    uint64_t live = 0;     // what is kept
    uint64_t garbage = 0;  // what may be purged

    bool operator==(const Leaf&) const = default;
  };

  std::vector<Leaf> leaves{};
  uint64_t records = 0;
  uint64_t garbage = 0;  // records among them
  uint64_t bytes = 0;    // of all records
  uint64_t garbage_bytes = 0;
  uint64_t expired_garbage = 0;  // records; the rest of the garbage was deleted
  // The earliest expiry among the garbage and the records that are to become garbage, in ms since
  // the Unix epoch; 1 for a deletion.
  uint64_t first_expiry_ms = UINT64_MAX;
  uint64_t old = 0;            // as a leaf, of all records at or below the mark's version
  uint64_t dead_bytes = 0;     // of records that are deleted or expired
  uint64_t expired_bytes = 0;  // of values that can be shed
  Leftovers leftovers{};

  // REQUIRES: there are leaves. `position` is stretched. `record` is what `encoded` holds.
  void add(uint32_t position, std::string_view engine_key, std::string_view encoded,
           const RecordView& record, const PurgeMark& mark, uint64_t now_ms = 0);
  // REQUIRES: as many leaves.
  void add(const PartitionDigest& other);
};

constexpr uint32_t kLeavesMax = 4096;

}  // namespace torc::storage

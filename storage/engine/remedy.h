// The verdicts on a disk, and what a daemon does about each: the table of docs/CONSISTENCY.md,
// "Disks". Asked at a start, and by node::DiskDoubt for what shows later.
#pragma once

#include <array>
#include <cstdint>
#include <utility>

namespace torc::storage {

// From the best to the worst.
enum class Verdict : uint8_t {
  kSound,
  kDamaged,     // it has all its writes, but a table cannot be read, or a part of one
  kBehind,      // it opens, but without writes that were synced
  kUnreadable,  // it does not open, or only without tables that may hold synced writes
};

enum class Remedy : uint8_t {
  kServe,
  // Sets the store aside, and gets a copy. A store that opens stays until the others have said that
  // they can give one (node::DiskDoubt): they may have lost theirs at the same time.
  kReplace,
  kWaitForOperator,  // the daemon ends, and leaves the store as it is
};

// `has_spare_copies`: other members have all its data, and --no-self-repair does not forbid it.
constexpr Remedy remedy_for(Verdict verdict, bool has_spare_copies) {
  struct Row {
    Remedy with_spare_copies;
    Remedy without;
  };
  constexpr std::array<Row, 4> kByVerdict{{
      {Remedy::kServe, Remedy::kServe},              // sound
      {Remedy::kReplace, Remedy::kServe},            // damaged
      {Remedy::kReplace, Remedy::kWaitForOperator},  // behind
      {Remedy::kReplace, Remedy::kWaitForOperator},  // unreadable
  }};
  const Row& row = kByVerdict.at(std::to_underlying(verdict));
  return has_spare_copies ? row.with_spare_copies : row.without;
}

}  // namespace torc::storage

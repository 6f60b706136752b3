// What a daemon does about the verdict on its disk. This is the table of docs/CONSISTENCY.md,
// "Disks". Used by main and open_store.
#pragma once

#include <array>
#include <cstdint>
#include <utility>

#include "storage/recovery/verdict.h"

namespace torc {

enum class Remedy : uint8_t {
  kServe,
  // Sets the store aside, and gets a copy. A store that opens stays until the others have said that
  // they can give one (node::DiskDoubt): they may have lost theirs at the same time.
  kReplace,
  kWaitForOperator,  // the daemon ends, and leaves the store as it is
};

// `has_spare_copies`: other members have all its data, and --no-self-repair does not forbid it.
constexpr Remedy remedy_for(storage::Verdict verdict, bool has_spare_copies) {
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

}  // namespace torc

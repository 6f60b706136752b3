// A whole count of keys, as a daemon's KeyCounter runs it. For the tests of storage.
#pragma once

#include <cstdint>
#include <numeric>
#include <vector>

#include "storage/executor/batch_executor.h"

namespace torc::storage {

// In the first 16 partitions.
inline uint64_t live_keys(BatchExecutor& executor, uint64_t now_ms = 0) {
  CountKeys request{
      .partitions = std::vector<uint32_t>(16), .now_ms = now_ms, .exact_keys_max = UINT64_MAX};
  std::iota(request.partitions.begin(), request.partitions.end(), 0);
  for (;; request.goes_on = true) {
    const auto counts =
        std::get<CountKeysResult>(executor.execute_scan({.tag = 0, .op = request}).value);
    if (counts.is_final) return counts.all.value_or(KeyTally{}).keys;
  }
}

}  // namespace torc::storage

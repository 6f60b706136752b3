// A whole purge of a partition, as a daemon's DigestDesk runs it. For the tests of storage.
#pragma once

#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

#include "storage/executor/batch_executor.h"
#include "storage/keys/key_codec.h"

namespace torc::storage {

struct Purged {
  uint64_t records = 0;
  int pieces = 0;
};

inline Purged purge_partition(BatchExecutor& executor, FindGarbage find, bool is_disk_low = false) {
  Purged purged;
  while (find.from < kPositionsEnd) {
    StorageResult found = executor.execute_scan({0, find});
    REQUIRE(found.status.ok());
    auto& piece = std::get<PurgeRecords>(found.value);
    REQUIRE(piece.next > find.from);
    find.from = piece.next;
    purged.records += piece.records;
    ++purged.pieces;
    piece.is_disk_low = is_disk_low;
    std::vector<StorageRequest> requests{{0, piece}};
    REQUIRE(executor.execute_writes(requests, true).at(0).status.ok());
  }
  return purged;
}

}  // namespace torc::storage

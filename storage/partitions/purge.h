// Purge: finds the garbage of a partition, and sums up what a copy holds (garbage.h,
// partition_digest.h). For each partition the store keeps up to which version garbage was purged:
// what is older and not there is gone for good.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/engine/engine.h"
#include "storage/requests/request.h"

namespace torc::storage {

struct Garbage {
  std::vector<std::string> keys{};  // of the engine
  uint64_t bytes = 0;               // of these records
};

// Any thread.
Result<PurgeRecords> find_garbage(Engine& engine, const FindGarbage& request);
// Whether a store that is purged up to `hlc`, and lacks this record, has deleted it.
bool is_at_or_below(const RecordView& record, uint64_t hlc);
// What the source of a copy does not have because it was purged there, unless it is in the block.
Result<Garbage> find_purged(Engine& engine, const PurgedRange& range, bool skips_damage = false);
// For a store that has lost old records: others must not take them for deleted.
Status forget_purges(Engine& engine);

// The name of the number (stored_number.h): an HLC.
std::string purged_name(uint32_t partition);

// Any thread.
Result<ReadDigestResult> read_digest(Engine& engine, const ReadDigest& request);

}  // namespace torc::storage

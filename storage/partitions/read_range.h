// Reads a range: some keys of a partition in their order, without the values' bytes. What one call
// reads is bounded. Keys that share a position come together, up to kPositionBytesMax; the others
// of them only in a range that begins behind a key. By chance no position has so many, but somebody
// may choose keys for their hashes. Used by BatchExecutor.
#pragma once

#include "storage/engine/engine.h"
#include "storage/requests/request.h"

namespace torc::storage {

// Room for the few keys that share a position by chance, each with its log.
constexpr size_t kPositionBytesMax = 1 << 20;

// With `now_ms` the logs of writes are left out. So are the pages of collections, and most are not
// even read.
Result<ReadRangeResult> read_range(Engine& engine, const ReadRange& request);

}  // namespace torc::storage

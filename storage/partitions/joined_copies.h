// JoinedCopies: what several copies of a partition hold together: for each key the join of its
// records, without what one of the copies has purged, since that was deleted. Reads the copies side
// by side, a piece of each at a time.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "storage/engine/engine.h"
#include "storage/records/record.h"

namespace torc::storage {

// Records by their keys in the engine (key_codec.h).
using LooseRecords = std::multimap<std::string, std::string>;

// Visits the keys of the partition in the order of the engine until the visitor returns false. The
// views live until it returns. `loose` are further records, of any partition; they belong to no
// copy, and no purge concerns them.
using JoinedVisitor = std::function<bool(std::string_view key, const RecordView& record)>;
Status visit_joined(std::span<Engine* const> copies, uint32_t partition, const LooseRecords& loose,
                    const JoinedVisitor& visit);

}  // namespace torc::storage

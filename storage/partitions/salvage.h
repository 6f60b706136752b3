// Salvage: reads what is left of a store that has bad blocks. A gap is a range of keys that a scan
// cannot cross; some keys in it can still be read one by one. Any thread.
#pragma once

#include <functional>
#include <string>

#include "storage/engine/engine.h"
#include "storage/keys/key_codec.h"

namespace torc::storage {

// Called before the keys of a gap are visited, with the key at which it ends.
using GapVisitor = std::function<void(const std::string& end)>;

// As Engine::scan, for a range of one partition. Keys in a gap are visited as they are now, which
// may be newer than `at`.
void salvage(Engine& engine, const Snapshot* at, uint32_t partition, const KeyRange& range,
             const Engine::Visitor& visit, const GapVisitor& on_gap);
// Likewise for all partitions, without what is flushed. Returns the number of gaps.
size_t salvage_all(Engine& engine, const Engine::Visitor& visit);

}  // namespace torc::storage

// The options of RocksDB, and how its memory is shared out. Used by RocksEngine only.
#pragma once

#include <rocksdb/options.h>

#include <cstddef>
#include <cstdint>

#include "storage/rocks/rocks_engine.h"

namespace torc::storage {

// Of the memory for what was lately used, this part is for single values, and the rest for the
// blocks of tables. Keys are placed by their hash, so a block of many small values is read for one
// of them; blocks serve the values that are too large for the other cache.
constexpr size_t value_cache_bytes(size_t cache_bytes) {
  return cache_bytes / 5 * 4;
}

// On a disk of so many bytes. `memory.memtable_bytes` is then the limit to keep.
rocksdb::Options make_options(StoreMemory& memory, uint64_t disk_bytes);

}  // namespace torc::storage

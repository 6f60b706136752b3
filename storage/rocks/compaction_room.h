// How much disk space the compactions that are behind will need. Used by RocksEngine only.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>

namespace torc::storage {

// A compaction writes its tables anew before it deletes the old ones. Most take only a few tables,
// for which the disk's reserve has room. But that of level 0 takes all tables of two levels, and
// these pile up while compactions are behind. Returns the bytes of those tables, or 0 if no
// compaction is due.
uint64_t compaction_room(rocksdb::DB& db);

}  // namespace torc::storage

// The writes of an open store that are in memory and in its logs, and in no table yet. For any
// thread. Used by RocksEngine and its parts.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>

namespace torc::storage {

// Begins a new log unless the present one is empty, and writes the memtables to a table. What fails
// here fails the next write. False: it has done nothing, because of can_create_files().
bool flush_memtables(rocksdb::DB& db, bool waits);
// RocksDB limits the number of its memtables, which is no limit in bytes where one large value
// fills each. This flushes them earlier, and from `bytes_max` on waits for that.
void limit_memtables(rocksdb::DB& db, uint64_t bytes_max);
bool are_memtables_empty(rocksdb::DB& db);

}  // namespace torc::storage

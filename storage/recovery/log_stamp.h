// Each record in a log begins with a stamp of its store. RocksDB checks whose a table is, but
// replays any log that has a fitting name. Used by RocksEngine only.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <string>
#include <string_view>

namespace torc::storage {

// 8 bytes for WriteBatch::PutLogData: a hash of the random id in the store's manifest. A copy of
// the store has the same.
std::string log_stamp_of(const rocksdb::DB& db);
// Points into the batch. Empty if an older version wrote it.
std::string_view log_stamp_in(const rocksdb::WriteBatch& batch);

}  // namespace torc::storage

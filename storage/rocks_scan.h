// A scan over a RocksDB whose tables may not open. For any thread. Used by RocksEngine and
// CheckpointReader.
#pragma once

#include <rocksdb/db.h>

#include <string_view>

#include "storage/engine.h"

namespace torc::storage {

// As Engine::scan(). Puts nothing into the block cache.
Status scan_db(rocksdb::DB& db, rocksdb::ReadOptions options, std::string_view begin,
               std::string_view end, const Engine::Visitor& visit);

}  // namespace torc::storage

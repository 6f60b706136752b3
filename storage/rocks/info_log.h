// RocksDB's own logger asserts after one failed write to its diagnostic file, LOG. This file system
// gives it a logger that goes on without the line. Used by rocks_options only.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>

namespace torc::storage {

std::shared_ptr<rocksdb::FileSystem> with_lenient_info_log(
    const std::shared_ptr<rocksdb::FileSystem>& disk);

}  // namespace torc::storage

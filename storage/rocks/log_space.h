// RocksDB reserves space on the disk for a whole memtable as soon as it writes to a log, 70 MiB for
// an empty store. This file system takes that space in small steps. Used by rocks_options only.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>

namespace torc::storage {

std::shared_ptr<rocksdb::FileSystem> with_log_space_in_steps(
    const std::shared_ptr<rocksdb::FileSystem>& disk);

}  // namespace torc::storage

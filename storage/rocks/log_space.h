// A file system that prepares the disk's space for RocksDB's logs. Used by rocks_options only.
//
// It reserves that space in small steps. RocksDB would take 70 MiB at the first write to a log.
//
// It also fills the space just ahead of a log's end with zeros, while the log is synced in small
// pieces. Such a sync then changes neither the file's length nor its blocks, and so need not wait
// for the file system's journal. After a crash the log ends in these zeros, which RocksDB skips.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>

namespace torc::storage {

std::shared_ptr<rocksdb::FileSystem> with_log_space_in_steps(
    const std::shared_ptr<rocksdb::FileSystem>& disk);

}  // namespace torc::storage

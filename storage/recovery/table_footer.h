// RocksDB 7.8 uses two parts of a table before it has checked them: the footer, which has no
// checksum, and the properties block. One wrong bit there can abort the process. This file system
// checks both first. Whoever opens tables uses it.
#pragma once

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <memory>

namespace torc::storage {

// `disk`, but opening a table with such damage is a corruption that names the file.
std::shared_ptr<rocksdb::FileSystem> with_checked_footers(
    const std::shared_ptr<rocksdb::FileSystem>& disk);

// RocksDB's default, with that check. Never destroyed.
rocksdb::Env* env_with_checked_footers();

}  // namespace torc::storage

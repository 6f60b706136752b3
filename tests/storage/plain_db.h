// A RocksDB without an engine around it, for tests of the engine's parts.
#pragma once

#include <doctest/doctest.h>

#include <memory>

#include "storage/rocks/rocks_open.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage {

inline std::unique_ptr<rocksdb::DB> open_plain_db(const TempDir& dir) {
  rocksdb::Options options;
  options.create_if_missing = true;
  std::unique_ptr<rocksdb::DB> db;
  REQUIRE(open_rocks(options, dir.data(), db).ok());
  return db;
}

}  // namespace torc::storage

// A RocksDB without an engine around it, for tests of the engine's parts.
#pragma once

#include <doctest/doctest.h>

#include <memory>

#include "storage/store_files.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage {

inline std::unique_ptr<rocksdb::DB> open_plain_db(const TempDir& dir) {
  rocksdb::Options options;
  options.create_if_missing = true;
  rocksdb::DB* opened = nullptr;
  REQUIRE(rocksdb::DB::Open(options, dir.data(), &opened).ok());
  return std::unique_ptr<rocksdb::DB>(opened);
}

}  // namespace torc::storage

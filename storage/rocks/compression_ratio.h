// CompressionRatio: how many bytes of keys and values one byte of a store's tables stands for. For
// any thread. Used by RocksEngine only.
#pragma once

#include <rocksdb/db.h>

#include <chrono>
#include <cstdint>
#include <mutex>

namespace torc::storage {

class CompressionRatio {
 public:
  // The tables are asked again when `generation` has changed, unless that would take more than a
  // hundredth of the time. 1 if they have never told.
  double of(rocksdb::DB& db, uint64_t generation);

 private:
  std::mutex mutex_;
  double ratio_ = 1;
  uint64_t generation_ = UINT64_MAX;
  std::chrono::steady_clock::time_point ask_from_;
};

}  // namespace torc::storage

// SweepFilters: lets RocksDB's compactions do what a Sweeper says. Called from RocksDB's threads.
// Used by RocksEngine only.
#pragma once

#include <rocksdb/compaction_filter.h>

#include <memory>
#include <mutex>

#include "storage/engine/sweeper.h"

namespace torc::storage {

class SweepFilters final : public rocksdb::CompactionFilterFactory {
 public:
  // For the compactions that begin from now on.
  void set(const std::shared_ptr<const Sweeper>& sweeper);

  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override;
  const char* Name() const override { return "torc.Sweep"; }

 private:
  std::mutex mutex_;
  std::shared_ptr<const Sweeper> sweeper_;
};

}  // namespace torc::storage

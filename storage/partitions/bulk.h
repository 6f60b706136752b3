// Bulk requests: what moves whole partitions: snapshots, blocks read from them, blocks stored, and
// partitions dropped. Those that write run alone, in the order of the writing lane, between the
// batches of single records. Used by BatchExecutor only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>

#include "storage/engine/engine.h"
#include "storage/requests/request.h"

namespace torc::storage {

class BulkExecutor {
 public:
  explicit BulkExecutor(Engine& engine) : engine_(engine) {}

  OpenSnapshotResult open_snapshot();
  void close_snapshot(uint64_t snapshot);
  // Any thread.
  Result<ReadBlockResult> read_block(const ReadBlock& request);
  Status drop(const DropPartitions& request);

 private:
  // Null and an error when it is not open.
  Result<std::shared_ptr<const Snapshot>> find(uint64_t snapshot) const;

  Engine& engine_;
  mutable std::mutex mutex_;  // of the snapshots
  std::map<uint64_t, std::shared_ptr<const Snapshot>> snapshots_;
  uint64_t last_snapshot_ = 0;
};

}  // namespace torc::storage

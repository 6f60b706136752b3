// BatchExecutor: runs a batch of storage requests against an engine: all reads by MultiGet, all
// writes in one batch with one sync. Later requests of the batch see earlier ones, and the bytes
// read at a time are limited. Called by the storage queue's threads and the simulator's virtual
// disk. One thread at a time may call execute_writes and sync; any number may call execute_reads
// beside it.
//
// A client's write above all versions of its partition replaces the record without reading it
// (version_bounds.h). Every other merge joins with the old record, or with what is known of a large
// one (large_heads.h).
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "storage/engine/engine.h"
#include "storage/engine/swept_engine.h"
#include "storage/executor/batch.h"
#include "storage/partitions/bulk.h"
#include "storage/partitions/key_count.h"
#include "storage/partitions/purge.h"
#include "storage/requests/request.h"

namespace torc::storage {

class BatchExecutor {
 public:
  // The number under this name is written with each batch (stored_number.h).
  static constexpr std::string_view kDiskMarkName = "disk_mark";

  // Reads the summary that the last write has left behind, whatever the engine holds. `engine` must
  // outlive the executor. Of the values that one call reads, about `value_bytes_max` are in memory
  // at once (see Batch::load).
  static constexpr size_t kValueBytesMax = 16 << 20;
  explicit BatchExecutor(Engine& engine, size_t value_bytes_max = kValueBytesMax);

  // Both take at least one request from the front of `requests`, and leave those that need another
  // call because of their size.

  // Results in order. REQUIRES: all requests are of the lanes of reads; there is one.
  std::vector<StorageResult> execute_reads(std::vector<StorageRequest>& requests);

  // Any thread. About how many bytes the record takes on the disk, without reading it.
  uint64_t stored_bytes(uint32_t partition, std::string_view key) const;

  // Any thread. The result of a read for which the cache has enough of the record; nullopt for
  // other requests, which are still to be run.
  std::optional<StorageResult> execute_cached(StorageRequest& request) const;

  // REQUIRES: the request is of Lane::kScans, which one thread at a time runs, or a RunJob.
  StorageResult execute_scan(const StorageRequest& request);

  // Any requests; results in order, after the one write is durable (sync) or written. Requests that
  // move whole partitions run alone. A batch with
  // a WriteMeta is always synced. A request that fails by itself (its key cannot be read, its
  // record is malformed) carries its own status; when the write fails, every other result carries
  // the write's. A batch that changes nothing writes nothing: what it found was made durable, under
  // sync, by whoever wrote it.
  std::vector<StorageResult> execute_writes(std::vector<StorageRequest>& requests, bool sync);

  // Any thread.
  EngineFigures figures() const { return engine_.figures(); }
  // Any thread. Of clients' keys, since the start.
  uint64_t records_written() const { return keys_.writes(); }

  // Makes durable what execute_writes() wrote without sync; does nothing when all of it is.
  Status sync();

 private:
  // Runs the first request if it runs alone; else calls `together` with those up to the next such.
  template <typename Together>
  std::vector<StorageResult> execute_front(std::vector<StorageRequest>& requests,
                                           Together together);
  std::vector<StorageResult> finish(Batch& batch) const;
  // Writes a batch, and counts it.
  Status write(std::vector<Mutation> mutations, bool sync);

  // `is_bulk`: a part of what moves here; it is neither synced nor cached.
  std::vector<StorageResult> execute_batch(std::vector<StorageRequest>& requests, bool sync,
                                           bool is_bulk);
  StorageResult execute_alone(StorageRequest& request);
  Result<StoreBlockResult> store(StoreBlock& request);
  Status drop(const DropPartitions& request);
  Status flush(const MarkFlushes& request);
  Status purge(const PurgeRecords& request);
  // Up to which version the partition is purged when it becomes so up to `hlc`.
  Result<uint64_t> purged_with(uint32_t partition, uint64_t hlc) const;
  // `purged` as above.
  Status remove(const Garbage& garbage, uint32_t partition, uint64_t purged,
                std::vector<Mutation> mutations = {});
  // Returns up to which version the partition is purged now. `block` is all MergeRecords.
  Result<uint64_t> drop_purged(const PurgedRange& range, const std::vector<StorageRequest>& block);
  Status drop_missed(const PurgedRange& range);  // for StoreBlock::is_catch_up
  // Has the space of what was deleted, and of so many bytes more, given back. False: that is not
  // worth the work.
  bool give_back(uint64_t more_bytes, bool is_disk_low);

  mutable SweptEngine engine_;
  BulkExecutor bulk_{engine_};
  const size_t value_bytes_max_;
  KeyCount keys_;
  Overview overview_;                    // the writer's own
  bool has_unsaved_flushes_ = false;     // the writer's own
  bool has_unsynced_ = false;            // the writer's own
  uint64_t batches_ = 0;                 // ever written to this store; the writer's own
  uint64_t disk_mark_min_ = 0;           // of any WriteMeta so far; the writer's own
  uint64_t deleted_bytes_ = 0;           // whose space was not given back; the writer's own
  std::atomic<uint64_t> disk_mark_ = 0;  // of the batches, those that are durable; for any thread
};

}  // namespace torc::storage

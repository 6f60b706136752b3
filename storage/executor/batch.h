// Batch: storage requests that share one read and one write of the engine. Each key is loaded once,
// unless its first request replaces it unseen, and then changed in memory, so a later request sees
// the changes of an earlier one; all changes are written together. A batch that would read too many
// bytes is cut short. Used by BatchExecutor only, from one thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/engine/engine.h"
#include "storage/engine/flushes.h"
#include "storage/executor/large_heads.h"
#include "storage/executor/typed_keys.h"
#include "storage/executor/version_bounds.h"
#include "storage/requests/request.h"

namespace torc::storage {

// What the writer knows of all stored records without reading them.
struct Overview {
  VersionBounds bounds{0};
  VersionBounds flush_bounds{0};
  TypedKeys typed;
  LargeHeads heads;
  const FlushMarks* flushes = nullptr;
};

// Call in order: load, run, take_mutations (once), take_results (last).
class Batch {
 public:
  // Raises the bounds to the versions that are to be written. REQUIRES: `overview` is there and
  // outlives the batch, unless all requests are reads.
  explicit Batch(std::vector<StorageRequest> requests, Overview* overview = nullptr);

  // Reads the keys in the order of the requests until the values measure `value_bytes_max`. Hands
  // back the requests behind, which are no longer part of this batch; the first one always is. What
  // is held exceeds the limit by at most kKeysPerRead values and what the first request names.
  // Copies for requests that read the same key are limited likewise.
  std::vector<StorageRequest> load(Engine& engine, size_t value_bytes_max);
  // Keys of one multi_get, after which the bytes are counted.
  static constexpr size_t kKeysPerRead = 8;

  // Fills the results, except those of ReadUsage.
  void run();

  // Empty when nothing changed.
  std::vector<Mutation> take_mutations();
  // Whether the mutations hold records, and whether they hold the daemon's own state, which is
  // always synced.
  bool changes_records() const { return changes_records_; }
  bool changes_meta() const { return changes_meta_; }
  uint64_t disk_mark_min() const { return disk_mark_min_; }
  // Of records that the mutations delete.
  uint64_t deleted_bytes() const { return deleted_bytes_; }

  // Gives `status` to every result that has none of its own.
  void fail(const Status& status);
  // REQUIRES: asks_usage().
  void answer_usage(const ReadUsageResult& usage);
  bool asks_usage() const;
  std::vector<StorageResult> take_results() { return std::move(results_); }

 private:
  struct Slot {
    Result<std::optional<std::string>> value;
    uint32_t uses_left = 0;  // by requests that have not run
    bool is_wanted = true;   // must be read: it is not replaced unseen, and no head will do
    // While the batch is made: it is enough for all requests so far.
    const LargeHeads::Head* head = nullptr;
    size_t left_out = 0;  // bytes that `value` lacks, since it is such a head
    bool changed = false;
    // Until the first request has run: its version, if it replaces the record unseen.
    Version unseen_by{};

    // Of the record. REQUIRES: `value` is no error.
    size_t bytes() const { return *value ? (*value)->size() + left_out : 0; }
  };

  // Of all requests up to one: their slots, and how often they ask for one.
  struct Needs {
    size_t slots = 0;
    size_t uses = 0;
  };

  // How many of the first `count` requests fit: each further read of one record copies it.
  size_t fitting(size_t count, size_t copied_bytes_max) const;
  // Leaves out the requests from `count` on.
  std::vector<StorageRequest> cut_behind(size_t count);

  // Keys are handed out in the order in which run() asks for their slots again.
  Slot& add_key(std::string&& key);
  void prepare(const MergeRecord& merge, Slot& slot);
  static void use_head(Slot& slot);
  Slot& next_slot();
  void store(Slot& slot, std::string&& record);

  Result<ReadRecordResult> run_one(const ReadRecord& request);
  Result<MergeRecordResult> run_one(MergeRecord& request);
  Result<MergeRecordsResult> run_one(MergeRecords& request);
  Result<ReadMetaResult> run_one(const ReadMeta& request);
  Result<WriteMetaResult> run_one(WriteMeta& request);
  Result<ReadUsageResult> run_one(const ReadUsage& request);

  Overview* const overview_;
  std::vector<StorageRequest> requests_;
  std::vector<StorageResult> results_;
  std::vector<std::string> keys_;  // by slot
  // A hash table with linear probing, at most half full.
  static constexpr uint32_t kNoSlot = UINT32_MAX;
  std::vector<uint32_t> slot_of_key_;
  std::vector<Slot> slots_;
  std::vector<uint32_t> slot_order_;
  std::vector<Needs> needs_;  // by request
  size_t slots_used_ = 0;
  bool changes_records_ = false;
  bool changes_meta_ = false;
  uint64_t disk_mark_min_ = 0;
  uint64_t deleted_bytes_ = 0;
};

}  // namespace torc::storage

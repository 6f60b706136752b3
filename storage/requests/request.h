// StorageRequest and StorageResult: everything a Node asks of its storage, and the answers. Each
// request is answered exactly once, with its tag. Writes keep their order, and are answered when
// they are durable (or only written, with interval durability). Plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "storage/common/status.h"
#include "storage/common/version.h"
#include "storage/engine/backup.h"
#include "storage/engine/flushes.h"
#include "storage/records/garbage.h"
#include "storage/requests/key_size.h"
#include "storage/requests/key_tally.h"
#include "storage/requests/partition_digest.h"
#include "storage/requests/partition_sizes.h"
#include "storage/requests/range_keys.h"
#include "storage/requests/record_block.h"

namespace torc::storage {

// From this size on, a record is read in a lane of its own; and from the second, in a third.
constexpr size_t kLargeRecordBytes = 256 << 10;
constexpr size_t kHugeRecordBytes = 2 << 20;

// The stored record of one key.
struct ReadRecord {
  uint32_t partition;
  std::string key;
  // The value of a larger record is left out: its version says which it is.
  size_t record_bytes_max = std::numeric_limits<size_t>::max();
  size_t seen_bytes = 0;  // of the record, if its head was just read
};
struct ReadRecordResult {
  std::string record;   // encoded (record.h); empty = absent
  size_t left_out = 0;  // bytes of the value, which are missing at the end of `record`
};
// How much of a record is wanted. kIfTyped: its head, but only if it may have siblings or a lock;
// else it counts as absent (typed_keys.h).
enum class Wanted : uint8_t { kIfTyped, kHead, kWhole };
// The small records of many keys, flat. It is its own result.
struct ReadRecords {
  struct Item {
    uint32_t key_end = 0;  // in `keys`, where the next one begins
    Wanted wanted = Wanted::kWhole;
    bool is_read = false;  // else the disk has failed, or the keys before it were too large
    uint32_t begin = 0;    // in `records`
    uint32_t kept = 0;     // bytes there: all, the head or none, within `record_bytes_max`
    uint32_t bytes = 0;    // of the whole record; 0: absent
  };
  std::vector<Item> items{};
  std::string keys{};  // of the engine (key_codec.h)
  std::string records{};
  size_t record_bytes_max = 0;

  std::string_view key_of(size_t index) const {
    const size_t begin = index == 0 ? 0 : items[index - 1].key_end;
    return {keys.data() + begin, items[index].key_end - begin};
  }
  std::string_view record_of(const Item& item) const {
    return {records.data() + item.begin, item.kept};
  }
};
// With kBusy: the record was not read, since it belongs in a lane of large ones.
struct RecordSeemsLarge {
  std::string key;
  size_t bytes = 0;  // an estimate; at least kLargeRecordBytes
};

// Why a record is written here.
enum class Origin : uint8_t {
  kRepair,  // a replica lacked what others hold, or the partition moves here
  kClient,  // a coordinator's write, under a version minted for it
  kWeak,    // the same without a promise: it replaces neither siblings nor a lock
};

// Joins `record` with what is stored and stores the join if it differs.
struct MergeRecord {
  uint32_t partition;
  std::string key;
  std::string record;  // encoded
  uint64_t now_ms;     // decides whether the value that a weak deletion meets had expired
  Origin origin = Origin::kRepair;
  // It may have been purged here since it was read elsewhere: it is refused unless a value at least
  // as new is stored.
  bool must_be_held = false;
  // Of a repair: a record above this HLC that it replaces is returned.
  uint64_t returns_above = UINT64_MAX;
};
struct MergeRecordResult {
  // The version stored afterwards. Newer than the request's version: the request has lost.
  Version stored{};
  bool existed = false;    // of a weak deletion: the key had a live value before
  bool is_typed = false;   // a weak write met another kind, a lock or a limit, and was not stored
  bool refused = false;    // must_be_held, and it was not; nothing was stored
  std::string replaced{};  // see returns_above
  std::string key{};       // with that, or with the next
  bool has_long_log = false;  // of updates (causal.h): it is time to shorten it
};

// Many merges. Those behind too many large stored records get kBusy.
// REQUIRES: their partitions can exist.
struct MergeRecords {
  std::vector<MergeRecord> merges;
};
struct MergeRecordsResult {
  std::vector<Result<MergeRecordResult>> results;
};

// The keys of a partition from a position on (key_codec.h): whole positions, at least one, until
// they are `keys_max` or measure `bytes_max`, or their values are enough to read at once.
struct ReadRange {
  uint32_t partition;
  uint32_t from;
  uint32_t keys_max;
  uint32_t bytes_max;
  std::optional<std::string> after{};  // a key at `from`: the range begins behind it
  uint64_t now_ms = 0;  // if given, only keys that live at this time count for `keys_max`
  std::optional<Database> database{};  // if given, the keys of others may be left out
  bool shows_first_expiry = false;     // as the expiry of a hash, also that of a field
  // If any are given, the range has only the keys of these databases, with sizes and no records.
  DatabaseSet measured{};
};
struct ReadRangeResult {
  RangeKeys keys;
  uint64_t next = 0;    // the position behind them; kPositionsEnd when the partition ends here
  bool is_cut = false;  // the position of the last key may have more (read_range.h)
  std::vector<KeySize> sizes{};  // one for each key, if they were measured
};

// Durable state of the daemon itself: named values, one atomic synced batch.
struct ReadMeta {
  std::vector<std::string> names;
};
struct ReadMetaResult {
  std::vector<std::optional<std::string>> values;  // in the order of the names
  uint32_t format = 0;                             // of the store
};
struct WriteMeta {
  std::vector<std::pair<std::string, std::string>> values;
  std::vector<std::string> removed{};  // names
  // The disk mark goes on above this, also if this write fails. REQUIRES: something is written.
  uint64_t disk_mark_min = 0;
  // Not 0: the store is first marked with this format, unless it has that or a newer one.
  uint32_t format = 0;
};
struct WriteMetaResult {};

// How much is stored, about; it costs no reads.
struct ReadUsage {};
struct ReadUsageResult {
  uint64_t bytes = 0;  // on disk, and in memory until they are written there
  std::string damage;  // what cannot be read, in words; empty when nothing is known
  uint64_t uncompressed_bytes = 0;
};

// One step of counting the keys that live in these partitions (key_count.h).
struct CountKeys {
  std::vector<uint32_t> partitions{};  // ascending
  uint64_t now_ms = 0;
  uint64_t exact_keys_max = 0;  // of more keys, a sample will do
  bool goes_on = false;         // with the count of the last step, at the same time
  bool is_uneven = false;       // one partition tells nothing about the keys of another
  bool measures = false;        // their sizes are wanted, too
};
struct CountKeysResult {
  std::optional<KeyTally> all{};  // estimated from what was read, if any
  // The partitions that were read whole. If they are uneven, also the estimates for the others.
  std::vector<std::pair<uint32_t, KeyTally>> counted{};
  std::optional<PartitionSizes> sizes{};
  bool is_final = false;
  bool is_sample = false;  // it is final, though more could be read
};

// Holds everything that was submitted before, and nothing that comes after. It costs space while it
// is open, and does not outlive the process.
struct OpenSnapshot {};
struct OpenSnapshotResult {
  uint64_t snapshot = 0;  // never 0
};
struct CloseSnapshot {
  uint64_t snapshot = 0;
};
struct CloseSnapshotResult {};

// A part of a partition that a block covers. Its source has purged garbage up to the version `hlc`:
// what is at or below it and not in the block is gone for good.
struct PurgedRange {
  uint32_t partition = 0;
  std::optional<std::string> after{};  // begins behind this key; absent: where the partition does
  std::optional<std::string> last{};   // ends with this key; absent: where the partition does
  uint64_t hlc = 0;
};

// Records of some partitions in the order of their keys, as a block (record_block.h).
struct ReadBlock {
  uint64_t snapshot = 0;  // 0: the present state
  std::vector<uint32_t> partitions{};
  std::optional<std::string> after{};  // begins behind this key of the first partition
  // The block ends before the record that would exceed one of these; it has at least one.
  size_t bytes_max = 1 << 20;
  size_t records_max = SIZE_MAX;
  // None, or one version for each partition. One that is purged no further here counts as empty,
  // and as never purged.
  std::vector<uint64_t> if_purged_above{};
  // Such a partition is read all the same, unless its version is UINT64_MAX. If it is purged less
  // far here, what is at or below that version is left out: it may have been deleted.
  bool reads_all = false;
  // What cannot be read is left out. A gap (salvage.h) begins a block, in which its partition
  // counts as never purged.
  bool skips_damage = false;
};
struct ReadBlockResult {
  std::string block{};
  BlockSummary summary{};
  size_t finished = 0;             // partitions, the first ones, that were read to their ends
  std::string last_key{};          // of the next partition; empty when nothing of it was read
  std::vector<uint64_t> purged{};  // PurgedRange::hlc of each partition that was read, in order
};

// Joins the records of a block with what is stored, without what their source has purged, and
// writes the named values in the same atomic batch. Not durable by itself: the next WriteMeta makes
// it so.
struct StoreBlock {
  std::string block{};
  BlockSummary expected{};  // of the block; else nothing is stored, and it is kCorruption
  std::vector<std::pair<std::string, std::string>> values{};
  std::vector<PurgedRange> purged{};
  // This store has missed these purges. All that it holds at or below them goes, even under a key
  // that the block has: that may have been deleted and written anew. Bad blocks here are passed
  // over. How far a partition is purged changes only by `values`.
  bool is_catch_up = false;
};
struct StoreBlockResult {
  uint64_t bytes = 0;  // of the block
};

// Deletes every record of these partitions.
struct DropPartitions {
  std::vector<uint32_t> partitions{};
};
struct DropPartitionsResult {};

// Hides the records that are older than these flushes, also if it fails: then the next write stores
// them. The space is given back in the background.
struct MarkFlushes {
  Flushes flushes{};
  bool is_disk_low = false;  // as in PurgeRecords
};

// What this copy holds in a slice of a partition, from a position on, until `bytes_max` were read.
struct ReadDigest {
  uint32_t partition = 0;
  uint64_t from = 0;
  uint32_t leaves = 1;  // at most kLeavesMax
  PurgeMark mark{};
  size_t bytes_max = 4 << 20;
  PurgeMark swept{};    // by another owner: its garbage is left out here, too
  uint64_t now_ms = 0;  // by which values count as expired
  Slice slice{};
};
struct ReadDigestResult {
  PartitionDigest digest{};
  uint64_t next = 0;  // the position to go on at; the end of the slice when it ends here
  PurgeMark swept{};  // here
};

// The garbage of a partition from a position on, until `bytes_max` were read.
struct FindGarbage {
  uint32_t partition = 0;
  uint64_t from = 0;
  PurgeMark mark{};
  size_t bytes_max = 4 << 20;
};
// Purges what FindGarbage has found, and is its result. The last piece stores the mark, by
// which all garbage of the partition is gone (swept_engine.h).
struct PurgeRecords {
  uint32_t partition = 0;
  PurgeMark mark{};
  uint64_t next = 0;  // the position to go on at; kPositionsEnd when the partition ends here
  uint64_t records = 0;
  uint64_t expired = 0;  // of these; the others were deleted
  uint64_t bytes = 0;
  bool is_overdue = false;   // far too much garbage has piled up: writes have to slow down
  bool is_disk_low = false;  // the space is given back however little it is
};
struct PurgeRecordsResult {};

// Compactions may drop the bytes of values that expire at or before `past_ms`, which is at most
// the durable floor. If that is worth the work, one begins.
struct ShedValues {
  uint64_t past_ms = 0;
  uint64_t bytes = 0;        // of such values, about
  bool is_disk_low = false;  // as in PurgeRecords
};
struct ShedValuesResult {
  bool is_giving_back = false;
};

// Work that would hold up the thread of the Node. It does not touch the store.
struct RunJob {
  std::function<void()> job;
  bool has_script = false;  // it may run to its limits, so no other work is to wait for it
};
struct RunJobResult {};

struct StorageRequest {
  uint64_t tag = 0;
  std::variant<ReadRecord, MergeRecord, ReadRange, ReadMeta, WriteMeta, ReadUsage, OpenSnapshot,
               CloseSnapshot, ReadBlock, StoreBlock, DropPartitions, ReadDigest, PurgeRecords,
               BackupStep, FindGarbage, ShedValues, CountKeys, ReadRecords, MergeRecords, RunJob,
               MarkFlushes>
      op;
};

struct StorageResult {
  uint64_t tag = 0;
  // When it is not ok, the value is meaningless, except what kBusy sends back.
  Status status;
  std::variant<ReadRecordResult, MergeRecordResult, ReadRangeResult, ReadMetaResult,
               WriteMetaResult, ReadUsageResult, OpenSnapshotResult, CloseSnapshotResult,
               ReadBlockResult, StoreBlockResult, DropPartitionsResult, ReadDigestResult,
               PurgeRecordsResult, BackupList, RecordSeemsLarge, PurgeRecords, ShedValuesResult,
               CountKeysResult, ReadRecords, MergeRecordsResult, RunJobResult>
      value;
  // The disk mark: how many batches this store had made durable. It only grows, unless the disk
  // goes back in time. 0 from requests that move whole partitions.
  uint64_t disk_mark = 0;
};

// The lanes run beside each other. All that is no read or scan goes through the writer, in order.
enum class Lane { kReads, kWrites, kScans, kLargeReads, kHugeReads, kJobs, kScripts };
constexpr size_t kLanes = 7;
constexpr Lane read_lane(size_t record_bytes) {
  if (record_bytes < kLargeRecordBytes) return Lane::kReads;
  return record_bytes < kHugeRecordBytes ? Lane::kLargeReads : Lane::kHugeReads;
}
inline Lane lane_of(const StorageRequest& request) {
  if (std::holds_alternative<ReadRange>(request.op) ||
      std::holds_alternative<ReadBlock>(request.op) ||
      std::holds_alternative<ReadDigest>(request.op) ||
      std::holds_alternative<FindGarbage>(request.op) ||
      std::holds_alternative<CountKeys>(request.op) ||
      std::holds_alternative<BackupStep>(request.op)) {
    return Lane::kScans;
  }
  if (const auto* job = std::get_if<RunJob>(&request.op))
    return job->has_script ? Lane::kScripts : Lane::kJobs;
  if (const auto* read = std::get_if<ReadRecord>(&request.op)) return read_lane(read->seen_bytes);
  const bool is_read = std::holds_alternative<ReadRecords>(request.op) ||
                       std::holds_alternative<ReadMeta>(request.op) ||
                       std::holds_alternative<ReadUsage>(request.op);
  return is_read ? Lane::kReads : Lane::kWrites;
}

}  // namespace torc::storage

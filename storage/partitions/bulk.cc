#include "storage/partitions/bulk.h"

#include "storage/engine/stored_number.h"
#include "storage/keys/key_codec.h"
#include "storage/partitions/purge.h"
#include "storage/partitions/salvage.h"
#include "storage/requests/record_block.h"

namespace torc::storage {
namespace {

bool may_be_purged(std::string_view encoded, uint64_t purged) {
  if (purged == 0) return false;
  const auto record = RecordView::parse(encoded);
  return record && is_at_or_below(*record, purged);
}

}  // namespace

OpenSnapshotResult BulkExecutor::open_snapshot() {
  const std::lock_guard lock(mutex_);
  snapshots_.emplace(++last_snapshot_, engine_.snapshot());
  return {last_snapshot_};
}

void BulkExecutor::close_snapshot(uint64_t snapshot) {
  const std::lock_guard lock(mutex_);
  snapshots_.erase(snapshot);
}

Result<std::shared_ptr<const Snapshot>> BulkExecutor::find(uint64_t snapshot) const {
  if (snapshot == 0) return nullptr;
  const std::lock_guard lock(mutex_);
  const auto at = snapshots_.find(snapshot);
  if (at != snapshots_.end()) return at->second;
  return std::unexpected(Status(StatusCode::kInvalidArgument, "the snapshot is not open"));
}

Result<ReadBlockResult> BulkExecutor::read_block(const ReadBlock& request) {
  const auto snapshot = find(request.snapshot);
  if (!snapshot) return std::unexpected(snapshot.error());
  ReadBlockResult result;
  RecordBlockWriter block;
  size_t left_out_bytes = 0;
  // A record that does not fit begins the next block, so that only a block of one record is longer.
  const auto has_room = [&](size_t bytes) {
    return block.summary().records == 0 || (block.bytes() + bytes <= request.bytes_max &&
                                            block.summary().records < request.records_max);
  };
  for (const uint32_t partition : request.partitions) {
    const KeyRange range = partition_range(
        partition, result.finished == 0 ? request.after : std::nullopt, std::nullopt);
    auto purged = read_number(engine_, purged_name(partition), snapshot->get());
    if (!purged && request.skips_damage) purged = 0;
    uint64_t missed_purge = 0;
    if (purged && !request.if_purged_above.empty() &&
        *purged <= request.if_purged_above[result.finished]) {
      const uint64_t there = request.if_purged_above[result.finished];
      if (!request.reads_all || there == UINT64_MAX) {
        result.purged.push_back(0);
        ++result.finished;
        continue;
      }
      if (*purged < there) missed_purge = there;
      purged = 0;
    }
    bool cut = false;
    std::optional<std::string> gap_end;
    const auto take = [&](std::string_view key, std::string_view record) {
      cut = !has_room(key.size() + record.size());
      if (cut) return false;
      if (may_be_purged(record, missed_purge)) {
        left_out_bytes += key.size() + record.size();
      } else {
        block.add(key, record);
      }
      result.last_key = decode_data_key(key)->key;
      cut = (gap_end && key >= *gap_end) || left_out_bytes > request.bytes_max;
      return !cut;
    };
    const Status scanned =
        purged ? engine_.scan(range.begin, range.end, take, snapshot->get()) : purged.error();
    if (!scanned.ok() && (result.finished > 0 || !result.last_key.empty())) {
      cut = true;  // the next block begins with what cannot be read
    } else if (!scanned.ok()) {
      if (!request.skips_damage) return std::unexpected(scanned);
      purged = 0;  // the receiver must not take what is missing for deleted
      salvage(engine_, snapshot->get(), partition, range, take,
              [&](const std::string& end) { gap_end = end; });
    }
    if (!cut || !result.last_key.empty()) result.purged.push_back(*purged);
    if (cut) break;
    ++result.finished;
    result.last_key.clear();
  }
  result.summary = block.summary();
  result.block = block.take();
  return result;
}

Status BulkExecutor::drop(const DropPartitions& request) {
  for (const uint32_t partition : request.partitions) {
    const KeyRange range = partition_range(partition);
    bool holds_any = false;
    Status status = engine_.scan(range.begin, range.end, [&](std::string_view, std::string_view) {
      holds_any = true;
      return false;
    });
    if (holds_any || status.code() == StatusCode::kCorruption) {
      status = engine_.delete_range(range.begin, range.end, false);
    }
    if (!status.ok()) return status;
  }
  return {};
}

}  // namespace torc::storage

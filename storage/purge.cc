#include "storage/purge.h"

#include "storage/reconcile.h"
#include "storage/salvage.h"
#include "storage/visit_records.h"

namespace torc::storage {

Result<Garbage> find_garbage(Engine& engine, const PurgeRecords& request) {
  Garbage garbage;
  size_t read_bytes = 0;
  const auto next = visit_records(
      engine, request.partition, request.from, request.end,
      [&] { return read_bytes >= request.bytes_max; },
      [&](const StoredRecord& stored) {
        read_bytes += stored.bytes();
        if (!is_garbage(stored.record, request.mark)) return true;
        garbage.keys.push_back({std::string(stored.engine_key), is_key(stored.record)});
        garbage.bytes += stored.bytes();
        return true;
      });
  if (!next) return std::unexpected(next.error());
  garbage.next = *next;
  return garbage;
}

bool is_at_or_below(const RecordView& record, uint64_t hlc) {
  return record.version != kNeverWritten && newest_hlc(record) <= hlc;
}

Result<Garbage> find_purged(Engine& engine, const PurgedRange& range, bool skips_damage) {
  Garbage garbage;
  const KeyRange keys = partition_range(range.partition, range.after, range.last);
  const auto visit = [&](std::string_view key, std::string_view encoded) {
    const auto record = RecordView::parse(encoded);
    if (record && is_at_or_below(*record, range.hlc)) {
      garbage.keys.push_back({std::string(key), is_key(*record)});
      garbage.bytes += key.size() + encoded.size();
    }
    return true;
  };
  if (skips_damage) {
    salvage(engine, nullptr, range.partition, keys, visit, [](const auto&) {});
  } else if (Status scanned = engine.scan(keys.begin, keys.end, visit); !scanned.ok()) {
    return std::unexpected(std::move(scanned));
  }
  return garbage;
}

Status forget_purges(Engine& engine) {
  const std::string begin = meta_key("purged/");
  return engine.delete_range(begin, begin + '\xff', true);
}

std::string purged_name(uint32_t partition) {
  return "purged/" + std::to_string(partition);
}

Result<ReadDigestResult> read_digest(Engine& engine, const ReadDigest& request) {
  if (request.leaves == 0 || request.leaves > kLeavesMax) {
    return std::unexpected(Status(StatusCode::kInvalidArgument, "a digest needs 1 to 4096 leaves"));
  }
  ReadDigestResult result;
  PartitionDigest& digest = result.digest;
  digest.leaves.resize(request.leaves);
  const auto next = visit_records(
      engine, request.partition, request.from, kPositionsEnd,
      [&] { return digest.bytes >= request.bytes_max; },
      [&](const StoredRecord& stored) {
        digest.add(stored.key.position, stored.engine_key, stored.encoded, stored.record,
                   request.mark);
        if (stored.encoded.size() >= kLargeRecordBytes) {
          result.large.emplace_back(stored.key.key, stored.encoded.size());
        }
        return true;
      });
  if (!next) return std::unexpected(next.error());
  result.next = *next;
  return result;
}

}  // namespace torc::storage

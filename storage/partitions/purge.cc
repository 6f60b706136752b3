#include "storage/partitions/purge.h"

#include <algorithm>

#include "storage/partitions/salvage.h"
#include "storage/partitions/visit_records.h"
#include "storage/records/reconcile.h"

namespace torc::storage {

Result<PurgeRecords> find_garbage(Engine& engine, const FindGarbage& request) {
  PurgeRecords found{.partition = request.partition, .mark = request.mark};
  size_t read_bytes = 0;
  const auto next = visit_records(
      engine, request.partition, request.from, kPositionsEnd,
      [&] { return read_bytes >= request.bytes_max; },
      [&](const StoredRecord& stored) {
        read_bytes += stored.bytes();
        if (!is_garbage(stored.record, request.mark)) return true;
        ++found.records;
        found.expired += is_key(stored.record);
        found.bytes += stored.bytes();
        return true;
      });
  if (!next) return std::unexpected(next.error());
  found.next = *next;
  return found;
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
      garbage.keys.emplace_back(key);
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
  if (!request.slice.is_valid())
    return std::unexpected(Status(StatusCode::kInvalidArgument, "no such slice"));
  ReadDigestResult result;
  PartitionDigest& digest = result.digest;
  digest.leaves.resize(request.leaves);
  const auto next = visit_records(
      engine, request.partition, std::max(request.from, request.slice.begin()), request.slice.end(),
      [&] { return digest.bytes >= request.bytes_max; },
      [&](const StoredRecord& stored) {
        if (is_garbage(stored.record, request.swept)) return true;
        digest.add(request.slice.stretched(stored.key.position), stored.engine_key, stored.encoded,
                   stored.record, request.mark, request.now_ms);
        return true;
      });
  if (!next) return std::unexpected(next.error());
  result.next = *next;
  return result;
}

}  // namespace torc::storage

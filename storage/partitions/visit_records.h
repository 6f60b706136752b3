// visit_records: reads a part of a partition in the order of its positions, for everything that
// works through one piece by piece: ranges, digests, purges. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/engine/engine.h"
#include "storage/keys/key_codec.h"
#include "storage/records/record.h"

namespace torc::storage {

struct StoredRecord {
  std::string_view engine_key;
  DataKey key;
  std::string_view encoded;
  RecordView record;

  size_t bytes() const { return engine_key.size() + encoded.size(); }
};

// Visits the records in [from, end), whole positions at a time, until is_full(). Returns the
// position to go on at; `end` when nothing is left. A visit that answers false ends the call, and
// the rest of its position is left out. With `after`, it begins behind the place of that key at
// `from`.
template <typename IsFull, typename Visit>
Result<uint64_t> visit_records(Engine& engine, uint32_t partition, uint64_t from, uint64_t end,
                               IsFull is_full, Visit visit,
                               const std::optional<std::string>& after = {}) {
  if (partition >= kPartitionsMax) {
    return std::unexpected(Status(StatusCode::kInvalidArgument, "no such partition"));
  }
  if (from >= end || from >= kPositionsEnd) return end;
  uint64_t next = end;
  uint64_t last = from;
  Status damage;
  KeyRange range = partition_range(partition, static_cast<uint32_t>(from));
  // Without this bound, the scan would pass all purged records behind `end` in search of a live
  // one.
  if (end < kPositionsEnd) range.end = partition_range(partition, static_cast<uint32_t>(end)).begin;
  if (after) range.begin.append(*after).push_back('\0');
  const Status scanned = engine.scan(
      range.begin, range.end, [&](std::string_view engine_key, std::string_view encoded) {
        const auto key = decode_data_key(engine_key);
        const auto record = RecordView::parse(encoded);
        if (!key || !record) {
          damage =
              key ? record.error() : Status(StatusCode::kCorruption, "a stored key is malformed");
          return false;
        }
        if (key->position != last && is_full()) {
          next = key->position;
          return false;
        }
        last = key->position;
        if (visit(StoredRecord{engine_key, *key, encoded, *record})) return true;
        next = last + 1;
        return false;
      });
  if (!scanned.ok()) return std::unexpected(scanned);
  if (!damage.ok()) return std::unexpected(damage);
  return next;
}

}  // namespace torc::storage

#include "storage/partitions/read_range.h"

#include <utility>

#include "storage/keys/placed_keys.h"
#include "storage/partitions/visit_records.h"
#include "storage/records/causal.h"
#include "storage/types/field_lifetimes.h"

namespace torc::storage {
namespace {

// Values are read along with their keys.
constexpr size_t kReadBytesMax = 1 << 20;

// Without the values' bytes.
std::string encode_outline(RecordView record) {
  record.value = {};
  record.is_shed = false;  // the same record, whichever owners still have the bytes
  if (record.causal.empty()) return encode(record);
  auto causal = CausalValue::parse(record.causal);
  causal->drop_bytes();
  const std::string outline = causal->encode();
  record.causal = outline;
  return encode(record);
}

// Only a comparison needs the log of writes, which is most of a tombstone.
void add_outline(RangeKeys& keys, const StoredRecord& stored, const ReadRange& request) {
  RecordView record = stored.record;
  if (request.now_ms != 0) record.log = {};
  if (request.shows_first_expiry)
    record.expiry_ms = first_expiry(record.expiry_ms, record.type, record.value);
  const bool is_head = !record.is_shed && record.causal.empty() &&
                       record.log.size() == stored.record.log.size() &&
                       record.expiry_ms == stored.record.expiry_ms;
  if (!is_head) return keys.add(stored.key.key, encode_outline(record));
  keys.add(stored.key.key, stored.encoded.substr(0, stored.encoded.size() - record.value.size()));
}

void add_size(ReadRangeResult& range, const StoredRecord& stored, DatabaseSet measured) {
  const std::string_view key = stored.key.key;
  if (!measured[database_of(key)] || is_internal(key)) return;
  const KeySize size = KeySize::of(key, stored.record);
  if (size.bytes == 0) return;
  range.keys.add(key, {});
  range.sizes.push_back(size);
}

}  // namespace

Result<ReadRangeResult> read_range(Engine& engine, const ReadRange& request) {
  ReadRangeResult range;
  size_t read_bytes = 0;
  size_t counted = 0;
  const auto is_full = [&] {
    return read_bytes > 0 &&
           (counted >= request.keys_max || range.keys.bytes() >= request.bytes_max ||
            read_bytes >= kReadBytesMax);
  };
  std::optional<uint32_t> met_pages;  // of a collection, at this position
  const auto visit = [&](const StoredRecord& stored) {
    read_bytes += stored.encoded.size();
    if (request.now_ms != 0 && is_page_key(stored.key.key)) {
      met_pages = stored.key.position;
      return false;
    }
    counted += request.now_ms == 0 || stored.record.is_live(request.now_ms);
    if (request.measured.any()) {
      add_size(range, stored, request.measured);
    } else {
      add_outline(range.keys, stored, request);
    }
    range.is_cut = range.keys.bytes() >= kPositionBytesMax;
    return !range.is_cut;
  };
  auto next = visit_records(engine, request.partition, request.from, kPositionsEnd, is_full, visit,
                            request.after);
  while (next && met_pages) {
    next = visit_records(engine, request.partition, *std::exchange(met_pages, {}), kPositionsEnd,
                         is_full, visit, behind_page_keys());
  }
  if (!next) return std::unexpected(next.error());
  range.next = *next;
  return range;
}

}  // namespace torc::storage

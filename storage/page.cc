#include "storage/page.h"

#include "storage/causal.h"
#include "storage/visit_records.h"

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

}  // namespace

Result<ReadPageResult> read_page(Engine& engine, const ReadPage& request) {
  ReadPageResult page;
  size_t bytes = 0;
  size_t read_bytes = 0;
  size_t counted = 0;
  const auto is_full = [&] {
    return !page.keys.empty() && (counted >= request.keys_max || bytes >= request.bytes_max ||
                                  read_bytes >= kReadBytesMax);
  };
  const auto next = visit_records(
      engine, request.partition, request.from, kPositionsEnd, is_full,
      [&](const StoredRecord& stored) {
        read_bytes += stored.encoded.size();
        counted += request.now_ms == 0 || stored.record.is_live(request.now_ms);
        page.keys.push_back({std::string(stored.key.key), encode_outline(stored.record)});
        bytes += page.keys.back().key.size() + page.keys.back().record.size();
        page.is_cut = bytes >= kPositionBytesMax;
        return !page.is_cut;
      },
      request.after);
  if (!next) return std::unexpected(next.error());
  page.next = *next;
  return page;
}

}  // namespace torc::storage

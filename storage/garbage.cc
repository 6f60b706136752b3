#include "storage/garbage.h"

#include "storage/reconcile.h"

namespace torc::storage {

bool is_garbage(const RecordView& record, const PurgeMark& mark) {
  if (newest_hlc(record) > mark.hlc || record.claimed_at > mark.hlc) return false;
  if (!is_key(record)) return record.lock.empty();
  return record.expires_at() != 0 && record.expires_at() <= mark.expired_ms;
}

bool is_swept(const RecordView& record, const PurgeMark& mark) {
  return !record.ballot && is_garbage(record, mark);
}

bool is_swept(std::string_view encoded, const PurgeMark& mark) {
  if (mark.hlc == 0 || is_bare_value(encoded)) return false;
  const auto record = RecordView::parse(encoded);
  return record && !encoded.empty() && is_swept(*record, mark);
}

RecordView claim_after(const PurgeMark& mark) {
  return {.version = kNeverWritten, .tombstone = true, .claimed_at = mark.hlc + 1};
}

bool can_shed(const RecordView& record, uint64_t past_ms) {
  return !record.value.empty() && record.expires_at() != 0 && record.expires_at() <= past_ms;
}

RecordView shed(RecordView record) {
  record.value = {};
  record.is_shed = true;
  return record;
}

}  // namespace torc::storage

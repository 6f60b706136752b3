#include "storage/records/garbage.h"

#include <algorithm>

#include "storage/records/causal.h"
#include "storage/records/reconcile.h"

namespace torc::storage {

bool logs_a_value(const RecordView& record) {
  return !record.causal.empty() &&
         std::ranges::any_of(log_of(record.causal).updates,
                             [](const Update& update) { return update.value.has_value(); });
}

bool is_garbage(const RecordView& record, const PurgeMark& mark) {
  if (newest_hlc(record) > mark.hlc || logs_a_value(record)) return false;
  if (!is_key(record)) return record.lock.empty();
  return record.expires_at() != 0 && record.expires_at() <= mark.expired_ms;
}

bool is_swept(std::string_view encoded, const PurgeMark& mark) {
  if (mark.hlc == 0 || is_bare_value(encoded)) return false;
  const auto record = RecordView::parse(encoded);
  return record && !encoded.empty() && is_garbage(*record, mark);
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

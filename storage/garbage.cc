#include "storage/garbage.h"

#include "storage/reconcile.h"

namespace torc::storage {

bool is_garbage(const RecordView& record, const PurgeMark& mark) {
  if (newest_hlc(record) > mark.hlc || record.claimed_at > mark.hlc) return false;
  if (!is_key(record)) return true;
  return record.expires_at() != 0 && record.expires_at() <= mark.expired_ms;
}

}  // namespace torc::storage

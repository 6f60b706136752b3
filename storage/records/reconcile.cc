#include "storage/records/reconcile.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "storage/records/causal.h"
#include "storage/upgrade/old_record.h"

namespace torc::storage {

bool precedes(const RecordView& a, const RecordView& b) {
  if (a.old || b.old) {
    if (const auto order = compare_old(a, b); order != 0) return order < 0;
  }
  const auto order = [](const RecordView& record) {
    return std::tuple(record.flush, record.version, record.tombstone, !record.is_shed,
                      record.value);
  };
  return order(a) < order(b);
}

RecordView join(const RecordView& a, const RecordView& b, std::string& siblings) {
  const bool b_wins = precedes(a, b);
  const RecordView& winner = b_wins ? b : a;
  if (a.flush != b.flush) return winner;
  // First, since both may point into `siblings`.
  UpdateLog log = a.causal == b.causal ? UpdateLog() : join(log_of(a.causal), log_of(b.causal));
  RecordView joined = winner.old ? join_old(winner, b_wins ? a : b, siblings) : winner;
  if (log.empty()) return joined;
  std::string causal = with_log(joined.causal, std::move(log));
  if (causal != joined.causal) joined.causal = siblings = std::move(causal);
  return joined;
}

Status join_into(std::string& joined, std::string_view other) {
  if (joined == other) return {};  // as a rule
  const auto a = RecordView::parse(joined);
  const auto b = RecordView::parse(other);
  if (!a || !b) return a ? b.error() : a.error();
  std::string siblings;
  joined = encode(join(*a, *b, siblings));
  return {};
}

uint64_t newest_hlc(const RecordView& record) {
  uint64_t newest = record.version.hlc;
  if (!record.causal.empty()) {
    for (const Update& update : log_of(record.causal).updates)
      newest = std::max(newest, update.dot.hlc);
  }
  return record.old ? std::max(newest, record.old->newest_hlc()) : newest;
}

uint64_t oldest_hlc(const RecordView& record) {
  if (record.causal.empty()) return record.version.hlc;
  uint64_t oldest = record.is_only_log() ? UINT64_MAX : record.version.hlc;
  const CausalValue causal = *CausalValue::parse(record.causal);
  for (const Update& update : causal.log.updates) oldest = std::min(oldest, update.dot.hlc);
  if (!record.old || causal.siblings.empty()) return oldest;
  return std::min(oldest, causal.siblings.front().version.hlc);
}

}  // namespace torc::storage

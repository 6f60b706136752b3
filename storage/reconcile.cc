#include "storage/reconcile.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "storage/causal.h"
#include "storage/old_record.h"

namespace torc::storage {

bool precedes(const RecordView& a, const RecordView& b) {
  const auto order = [](const RecordView& record) {
    // A mere log replaces nothing, but needs a record with a version to stand in.
    const int format = !record.version        ? int{record.old.has_value()}
                       : record.is_only_log() ? 2
                       : record.old           ? 3
                                              : 4;
    return std::tuple(record.flush, format, record.old ? record.old->ballot : Version(),
                      record.version, record.tombstone, !record.is_shed, record.value);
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
  if (!record.old) return newest;
  return std::max({newest, record.old->expiry.version.hlc, record.old->expiry.of.hlc});
}

uint64_t oldest_hlc(const RecordView& record) {
  if (record.causal.empty()) return record.version.hlc;
  uint64_t oldest = record.is_only_log() ? UINT64_MAX : record.version.hlc;
  const CausalValue causal = *CausalValue::parse(record.causal);
  for (const Update& update : causal.log.updates) oldest = std::min(oldest, update.dot.hlc);
  if (!record.old) return oldest;
  for (const CausalValue::Sibling& sibling : causal.siblings) {
    oldest = std::min(oldest, sibling.version.hlc);
  }
  return oldest;
}

}  // namespace torc::storage

#include "storage/reconcile.h"

#include <algorithm>
#include <tuple>

#include "storage/causal.h"
#include "storage/old_record.h"

namespace torc::storage {

bool precedes(const RecordView& a, const RecordView& b) {
  const auto order = [](const RecordView& record) {
    const int format = record.old ? 1 : record.version ? 2 : 0;
    return std::tuple(format, record.old ? record.old->ballot : Version(), record.version,
                      record.tombstone, !record.is_shed, record.value);
  };
  return order(a) < order(b);
}

RecordView join(const RecordView& a, const RecordView& b, std::string& siblings) {
  const bool b_wins = precedes(a, b);
  const RecordView& winner = b_wins ? b : a;
  return winner.old ? join_old(winner, b_wins ? a : b, siblings) : winner;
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
  if (!record.old) return record.version.hlc;
  return std::max({record.version.hlc, record.old->expiry.version.hlc, record.old->expiry.of.hlc});
}

uint64_t oldest_hlc(const RecordView& record) {
  uint64_t oldest = record.version.hlc;
  if (!record.old || record.causal.empty()) return oldest;
  const auto causal = CausalValue::parse(record.causal);
  if (!causal) return oldest;
  for (const CausalValue::Sibling& sibling : causal->siblings) {
    oldest = std::min(oldest, sibling.version.hlc);
  }
  return oldest;
}

}  // namespace torc::storage

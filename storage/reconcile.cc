#include "storage/reconcile.h"

#include <algorithm>
#include <tuple>

#include "storage/causal.h"

namespace torc::storage {
namespace {

auto value_order(const RecordView& record) {
  return std::tuple(record.ballot, record.version, record.tombstone, !record.is_shed, record.value,
                    record.unknown_fields);
}

auto expiry_order(const Expiry& expiry) {
  return std::tie(expiry.of, expiry.version, expiry.expires_at);
}

// Can never apply again: its value is overwritten or deleted, and value registers only grow.
bool is_dead(const Expiry& expiry, const RecordView& record) {
  return expiry.of < record.version || (expiry.of == record.version && record.tombstone);
}

std::string_view join_siblings(std::string_view a, std::string_view b, std::string& joined) {
  if (a.empty() || b.empty() || a == b) return std::max(a, b);
  std::string bytes = join(*CausalValue::parse(a), *CausalValue::parse(b)).encode();
  if (bytes == a) return a;
  if (bytes == b) return b;
  joined = std::move(bytes);
  return joined;
}

}  // namespace

RecordView join(const RecordView& a, const RecordView& b, std::string& siblings) {
  RecordView joined = value_order(a) < value_order(b) ? b : a;
  // An atomic value replaces all that others have written, siblings included: those that a minority
  // of the owners took are never acknowledged.
  if (joined.ballot) return joined;
  joined.claimed_at = std::max(a.claimed_at, b.claimed_at);
  joined.expiry = expiry_order(a.expiry) < expiry_order(b.expiry) ? b.expiry : a.expiry;
  if (is_dead(joined.expiry, joined)) joined.expiry = {};
  joined.causal = join_siblings(a.causal, b.causal, siblings);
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
  return std::max({record.version.hlc, record.expiry.version.hlc, record.expiry.of.hlc});
}

uint64_t oldest_hlc(const RecordView& record) {
  uint64_t oldest = record.version.hlc;
  if (record.causal.empty()) return oldest;
  const auto causal = CausalValue::parse(record.causal);
  if (!causal) return oldest;
  for (const CausalValue::Sibling& sibling : causal->siblings) {
    oldest = std::min(oldest, sibling.version.hlc);
  }
  return oldest;
}

// Above the bound its value wins, and an expiry of the other's is of an older value, so it is dead.
// What remains is that `record` itself holds no dead expiry, which a join would drop.
bool replaces_all_up_to(uint64_t bound, const RecordView& record) {
  if (record.version.hlc <= bound) return false;
  if (record.expiry == decltype(record.expiry)() && record.causal.empty()) return true;
  std::string siblings;
  return join(record, {}, siblings) == record;
}

}  // namespace torc::storage

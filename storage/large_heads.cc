#include "storage/large_heads.h"

#include <utility>

#include "storage/causal.h"
#include "storage/key_codec.h"
#include "storage/reconcile.h"

namespace torc::storage {

bool LargeHeads::Head::is_enough_for(const RecordView& incoming, Origin origin) const {
  const RecordView stored = *RecordView::parse(record);
  if (incoming.version == stored.version) return false;
  if (!stored.causal.empty() && !incoming.causal.empty()) return false;
  std::string siblings;
  const RecordView joined = join(stored, incoming, siblings);
  if (stored.causal.empty()) return joined == stored || joined.version == incoming.version;
  // Siblings stay whatever wins, unless the write is refused for them.
  return joined == stored || (origin == Origin::kClient && stored.has_siblings());
}

const LargeHeads::Head* LargeHeads::find(const std::string& engine_key) const {
  const Table& table = tables_[table_of(engine_key)];
  const auto found = table.heads.find(engine_key);
  return found == table.heads.end() ? nullptr : &found->second;
}

void LargeHeads::note(const std::string& engine_key, const std::string& stored) {
  if (stored.size() < kRecordBytesMin || !decode_data_key(engine_key)) return;
  auto record = RecordView::parse(stored);
  if (!record) return;
  CausalValue causal = *CausalValue::parse(record->causal);
  for (CausalValue::Sibling& sibling : causal.siblings) sibling.value.clear();
  const std::string versions = causal.encode();
  record->causal = versions;
  const size_t value_bytes = std::exchange(record->value, {}).size();
  if (record->log.size() > kLogBytesMax) record->log = {};
  Head head{encode(*record), stored.size()};
  head.is_summary = head.record == std::string_view(stored).substr(0, stored.size() - value_bytes);
  Table& table = tables_[table_of(engine_key)];
  if (table.bytes >= kBytesMax) table = {};
  const auto [at, is_new] = table.heads.try_emplace(engine_key, std::move(head));
  if (is_new) table.bytes += engine_key.size() + at->second.record.size() + kEntryBytes;
}

void LargeHeads::forget(const std::string& engine_key) {
  Table& table = tables_[table_of(engine_key)];
  const auto entry = table.heads.extract(engine_key);
  if (entry) table.bytes -= engine_key.size() + entry.mapped().record.size() + kEntryBytes;
}

void LargeHeads::forget(const KeyRange& range) {
  for (const Table& table : tables_) {
    auto at = table.heads.lower_bound(range.begin);
    while (at != table.heads.end() && at->first < range.end) forget(std::string(at++->first));
  }
}

}  // namespace torc::storage

#include "storage/executor/large_heads.h"

#include <utility>

#include "storage/keys/key_codec.h"
#include "storage/records/causal.h"

namespace torc::storage {

bool LargeHeads::Head::is_enough_for(const RecordView& incoming) const {
  // Then one of the two wins whole.
  const RecordView stored = *RecordView::parse(record);
  return !incoming.old && incoming.version != stored.version && log_of(incoming.causal).empty() &&
         log_of(stored.causal).empty();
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
  causal.drop_bytes();
  const std::string versions = causal.encode();
  record->causal = versions;
  record->value = {};
  if (record->old) record->old->log = {};
  Head head{encode(*record), stored.size()};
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

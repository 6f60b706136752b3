#include "daemon/ctl/backup/stored_keys.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "storage/causal.h"
#include "storage/collection.h"
#include "storage/decision.h"
#include "storage/intent.h"
#include "storage/placed_keys.h"
#include "storage/reconcile.h"

namespace torc::ctl {

StoredKeys::Outcome StoredKeys::add(std::string_view key, const storage::RecordView& record,
                                    uint32_t partition) {
  if (storage::is_internal(key)) {
    if ((storage::is_decision_key(key) || storage::is_old_decision_key(key)) && is_key(record))
      decisions_.emplace(key, record.value);
    return {};
  }
  if (!record.lock.empty()) {
    proofs_.insert_range(storage::proofs_of(record));
    intents_.emplace(key, Intent{storage::encode(record), partition});
    return {};
  }
  if (record.log == storage::kWeakLog) weak_partitions_.insert(partition);
  if (!record.is_live(0)) return {};
  if (!record.has_siblings()) return visit(key, record, partition);
  auto causal = storage::CausalValue::parse(record.causal);
  if (!causal) return std::unexpected(causal.error().message());
  BackupKey found{
      .key = storage::plain_name(key), .is_causal = true, .database = storage::database_of(key)};
  if (const uint64_t at_ms = record.expires_at(); at_ms != 0)
    found.expires_at_ms = at_ms - std::min(at_ms - 1, lead_ms_);
  for (auto& sibling : causal->current()) found.values.push_back(std::move(sibling.value));
  return visitor_(found);
}

bool StoredKeys::has_intent(const std::string& key, const std::string& decision) const {
  const auto found = intents_.find(key);
  std::string newest = found != intents_.end() ? found->second.encoded : "";
  for (const uint32_t partition : weak_partitions_) {
    for (const RecordLookup& lookup : newest.empty() ? stores_ : stores_.first(0)) {
      const std::string encoded = lookup(storage::data_key(partition, key));
      const auto record = storage::RecordView::parse(encoded);
      if (record && record->log != storage::kWeakLog)
        std::ignore = storage::join_into(newest, encoded);
    }
  }
  const auto record = storage::RecordView::parse(newest);
  return record && !record->lock.empty() &&
         (storage::decision_key_of(*record) == decision ||
          std::ranges::contains(storage::proofs_of(*record), decision));
}

StoredKeys::Outcome StoredKeys::finish() {
  std::erase_if(decisions_, [this](const auto& one) {
    const auto& [name, value] = one;
    return storage::is_undecided(name, value) && !proofs_.contains(name) &&
           !std::ranges::all_of(storage::keys_of_decision(value), [&](std::string_view key) {
             return has_intent(std::string(key), name);
           });
  });
  for (const auto& [key, kept] : intents_) {
    const storage::RecordView intent = *storage::RecordView::parse(kept.encoded);
    const auto found = decisions_.find(storage::decision_key_of(intent));
    std::optional<std::string_view> decision;
    if (found != decisions_.end()) decision = found->second;
    std::string value;
    if (Outcome added = add(key, storage::resolved(key, intent, decision, value), kept.partition);
        !added)
      return added;
  }
  return {};
}

StoredKeys::Outcome StoredKeys::visit(std::string_view key, const storage::RecordView& record,
                                      uint32_t partition) {
  if (!storage::is_root(record.value) && !storage::is_well_formed(record.type, record.value))
    return std::unexpected("a stored collection is malformed");
  uint64_t expires_at_ms = record.expires_at();
  if (expires_at_ms != 0) expires_at_ms -= std::min(expires_at_ms - 1, lead_ms_);
  return visitor_({.key = storage::plain_name(key),
                   .values = {std::string(record.value)},
                   .expires_at_ms = expires_at_ms,
                   .type = record.type,
                   .partition = partition,
                   .stores = stores_,
                   .database = storage::database_of(key)});
}

}  // namespace torc::ctl

#include "storage/transactions/open_transactions.h"

#include <algorithm>
#include <tuple>

#include "storage/records/reconcile.h"
#include "storage/transactions/decision.h"
#include "storage/transactions/intent.h"
#include "storage/upgrade/old_lock.h"

namespace torc::storage {

bool OpenTransactions::add(std::string_view key, const RecordView& record, uint32_t partition) {
  if ((is_decision_key(key) || is_old_decision_key(key)) && is_key(record))
    decisions_.emplace(key, record.value);
  if (record.log == kWeakLog && !is_internal(key)) weak_partitions_.insert(partition);
  if (record.lock.empty()) return false;
  proofs_.insert_range(proofs_of(record));
  locked_.emplace(key, Locked{encode(record), partition});
  return true;
}

void OpenTransactions::resolve(std::span<const RecordLookup> stores, const Visitor& visit) {
  std::erase_if(decisions_, [&](const auto& one) {
    const auto& [name, value] = one;
    return is_undecided(name, value) && !proofs_.contains(name) &&
           !std::ranges::all_of(keys_of_decision(value), [&](std::string_view key) {
             return has_intent(std::string(key), name, stores);
           });
  });
  for (const auto& [key, locked] : locked_) {
    const RecordView intent = *RecordView::parse(locked.encoded);
    const auto found = decisions_.find(decision_key_of(intent));
    std::optional<std::string_view> decision;
    if (found != decisions_.end()) decision = found->second;
    std::string value;
    if (!visit(key, resolved(key, intent, decision, value), locked.partition)) return;
  }
}

bool OpenTransactions::has_intent(const std::string& key, const std::string& decision,
                                  std::span<const RecordLookup> stores) const {
  const auto found = locked_.find(key);
  std::string newest = found != locked_.end() ? found->second.encoded : "";
  for (auto at = weak_partitions_.begin(); at != weak_partitions_.end() && newest.empty(); ++at) {
    for (const RecordLookup& lookup : stores) {
      const std::string encoded = lookup(data_key(*at, key));
      const auto record = RecordView::parse(encoded);
      if (record && record->log != kWeakLog) std::ignore = join_into(newest, encoded);
    }
  }
  const auto record = RecordView::parse(newest);
  return record && !record->lock.empty() &&
         (decision_key_of(*record) == decision ||
          std::ranges::contains(proofs_of(*record), decision));
}

}  // namespace torc::storage

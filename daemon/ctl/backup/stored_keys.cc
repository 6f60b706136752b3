#include "daemon/ctl/backup/stored_keys.h"

#include <algorithm>
#include <utility>

#include "storage/causal.h"
#include "storage/collection.h"

namespace torc::ctl {

StoredKeys::Outcome StoredKeys::add(std::string_view key, const storage::RecordView& record,
                                    uint32_t partition) {
  if (open_.add(key, record, partition) || storage::is_internal(key) || !record.is_live(0))
    return {};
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

StoredKeys::Outcome StoredKeys::finish() {
  Outcome outcome;
  open_.resolve(stores_, [&](std::string_view key, const auto& record, uint32_t partition) {
    return (outcome = add(key, record, partition)).has_value();
  });
  return outcome;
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

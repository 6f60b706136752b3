#include "daemon/ctl/backup/stored_keys.h"

#include <algorithm>
#include <utility>

#include "storage/causal.h"
#include "storage/collection.h"
#include "storage/field_lifetimes.h"
#include "storage/paged_string.h"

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
    found.gone_at_ms = found.expires_at_ms = at_ms - std::min(at_ms - 1, lead_ms_);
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
  const auto by_clocks = [this](uint64_t ms) {
    return ms == 0 ? 0 : ms - std::min(ms - 1, lead_ms_);
  };
  // A short string in pages takes one command, as any other.
  std::optional<std::string> flat;
  if (record.type == storage::ValueType::kPagedString) {
    constexpr size_t kShortBytesMax = 1 << 20;
    StoredPages pages(stores_, partition);
    flat = storage::paged_string::flat_of(key, record.value, pages, kShortBytesMax);
  }
  const storage::ValueType type = flat ? storage::ValueType::kString : record.type;
  return visitor_({.key = storage::plain_name(key),
                   .values = {flat ? *std::move(flat) : std::string(record.value)},
                   .expires_at_ms = by_clocks(storage::key_expiry_of(record)),
                   .type = type,
                   .partition = partition,
                   .stores = stores_,
                   .database = storage::database_of(key),
                   .gone_at_ms = by_clocks(record.expires_at()),
                   .lead_ms = lead_ms_});
}

}  // namespace torc::ctl

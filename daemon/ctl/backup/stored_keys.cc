#include "daemon/ctl/backup/stored_keys.h"

#include <utility>

#include "daemon/node/base/proto/steps.pb.h"
#include "storage/records/causal.h"
#include "storage/types/collection.h"
#include "storage/types/field_lifetimes.h"
#include "storage/types/paged_string.h"
#include "storage/types/stored_scripts.h"

namespace torc::ctl {
namespace {

// Of the reserved keys, only the scripts and the libraries are for clients.
StoredKeys::Outcome visit_code(std::string_view key, std::string_view value,
                               const BackupReader::Visitor& visitor) {
  const bool has_libraries = key == storage::libraries_key();
  if (!has_libraries && key != storage::scripts_key()) return {};
  pb::Libraries libraries;
  if (has_libraries && !libraries.ParseFromString(std::string(value)))
    return std::unexpected("the libraries of functions are damaged");
  storage::Elements texts = has_libraries ? storage::Elements() : storage::scripts_in(value);
  for (const pb::Library& library : libraries.all()) texts.emplace_back(library.code());
  for (const std::string_view text : texts) {
    const BackupKey found{
        .key = {}, .values = {std::string(text)}, .is_script = true, .is_library = has_libraries};
    if (auto visited = visitor(found); !visited) return visited;
  }
  return {};
}

}  // namespace

StoredKeys::Outcome StoredKeys::add(std::string_view key, const storage::RecordView& record,
                                    uint32_t partition) {
  if (open_.add(key, record, partition) || !record.is_live(0)) return {};
  if (storage::is_internal(key)) return visit_code(key, record.value, visitor_);
  if (!record.has_siblings()) return visit(key, record, partition);
  auto causal = storage::CausalValue::parse(record.causal);
  if (!causal) return std::unexpected(causal.error().message());
  BackupKey found{
      .key = storage::plain_name(key), .is_causal = true, .database = storage::database_of(key)};
  found.gone_at_ms = found.expires_at_ms = without_lead(record.expires_at(), lead_ms_);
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
                   .expires_at_ms = without_lead(storage::key_expiry_of(record), lead_ms_),
                   .type = type,
                   .partition = partition,
                   .stores = stores_,
                   .database = storage::database_of(key),
                   .gone_at_ms = without_lead(record.expires_at(), lead_ms_),
                   .lead_ms = lead_ms_});
}

}  // namespace torc::ctl

#include "daemon/ctl/backup/stored_pages.h"

#include "storage/keys/key_codec.h"
#include "storage/keys/placed_keys.h"
#include "storage/records/record.h"

namespace torc::ctl {

std::optional<std::string_view> StoredPages::find(std::string_view key, const storage::PageId& id) {
  if (const auto known = found_.find(id); known != found_.end()) return known->second;
  const std::string engine_key = storage::data_key(
      partition_, storage::page_key({partition_, id.generation, std::string(key)}, id.number));
  for (const RecordLookup& look_up : stores_) {
    const std::string encoded = look_up(engine_key);
    const auto record = storage::RecordView::parse(encoded);
    if (record && storage::page_checksum(record->value) == id.checksum)
      return found_.emplace(id, record->value).first->second;
  }
  return std::nullopt;
}

}  // namespace torc::ctl

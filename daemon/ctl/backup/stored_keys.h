// StoredKeys: turns the records of a store into the keys of clients. A key that holds an intent
// comes at the end, when all decisions were seen: with its new value if that has committed, else
// with the old one.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <string>
#include <string_view>

#include "daemon/ctl/backup/backup_reader.h"
#include "storage/record.h"

namespace torc::ctl {

class StoredKeys {
 public:
  using Outcome = std::expected<void, std::string>;

  // `lead_ms` is taken off each expiry.
  StoredKeys(uint64_t lead_ms, const BackupReader::Visitor& visitor)
      : lead_ms_(lead_ms), visitor_(visitor) {}

  Outcome add(std::string_view key, const storage::RecordView& record);
  Outcome finish();

 private:
  Outcome visit(std::string_view key, std::string_view value, storage::ValueType type,
                uint64_t expires_at_ms);

  const uint64_t lead_ms_;
  const BackupReader::Visitor& visitor_;
  std::map<std::string, std::string> intents_;    // encoded, by key
  std::map<std::string, std::string> decisions_;  // their values, by key
};

}  // namespace torc::ctl

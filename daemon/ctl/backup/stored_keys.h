// StoredKeys: turns the records of a store into the keys of clients. A key that holds an intent
// comes at the end, when all decisions were seen: with its new value if that has committed, else
// with the old one.
#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>

#include "daemon/ctl/backup/backup_reader.h"
#include "storage/transactions/open_transactions.h"

namespace torc::ctl {

class StoredKeys {
 public:
  using Outcome = std::expected<void, std::string>;

  // `lead_ms` is taken off each expiry. `stores` have the pages of large collections.
  StoredKeys(uint64_t lead_ms, const BackupReader::Visitor& visitor,
             std::span<const RecordLookup> stores = {})
      : lead_ms_(lead_ms), visitor_(visitor), stores_(stores) {}

  Outcome add(std::string_view key, const storage::RecordView& record, uint32_t partition = 0);
  Outcome finish();

 private:
  Outcome visit(std::string_view key, const storage::RecordView& record, uint32_t partition);

  const uint64_t lead_ms_;
  const BackupReader::Visitor& visitor_;
  const std::span<const RecordLookup> stores_;
  storage::OpenTransactions open_;
};

}  // namespace torc::ctl

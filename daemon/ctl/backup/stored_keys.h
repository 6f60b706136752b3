// StoredKeys: turns the records of a store into the keys of clients. A key that holds an intent
// comes at the end, when all decisions were seen: with its new value if that has committed, else
// with the old one. An undecided transaction is judged as recovery would.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "daemon/ctl/backup/backup_reader.h"
#include "storage/record.h"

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
  struct Intent {
    std::string encoded;
    uint32_t partition;
  };

  bool has_intent(const std::string& key, const std::string& decision) const;
  Outcome visit(std::string_view key, const storage::RecordView& record, uint32_t partition);

  const uint64_t lead_ms_;
  const BackupReader::Visitor& visitor_;
  const std::span<const RecordLookup> stores_;
  std::map<std::string, Intent> intents_;         // by key
  std::map<std::string, std::string> decisions_;  // their values, by key
  std::set<std::string> proofs_;
  std::set<uint32_t> weak_partitions_;  // with a weak write, which may hide an intent
};

}  // namespace torc::ctl

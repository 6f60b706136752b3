// StoredKeys: turns the records of a store into the keys of clients. A key that a transaction holds
// comes at the end, when all decisions were seen: with its new value if that has committed, else
// with the old one.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <string>
#include <string_view>

#include "daemon/ctl/backup/backup_reader.h"
#include "daemon/node/base/peer.pb.h"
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
  struct Locked {
    std::string lock;
    pb::Written before;
  };

  void note_decision(std::string_view value);
  Outcome visit(std::string_view key, std::string_view value, storage::ValueType type,
                uint64_t expires_at_ms);

  const uint64_t lead_ms_;
  const BackupReader::Visitor& visitor_;
  std::map<std::string, Locked> locked_;                                        // by key
  std::map<std::pair<std::string, std::string>, pb::Decision::Key> committed_;  // by lock and key
  std::map<std::string, std::string> staged_;
};

}  // namespace torc::ctl

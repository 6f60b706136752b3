// Restores a group of keys that each fit into one command, and counts what becomes of them. Groups
// share nothing, so any number can be restored at once, each with a client of its own.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "daemon/ctl/client.h"
#include "daemon/ctl/commands.h"
#include "storage/keys/databases.h"
#include "storage/records/record.h"

namespace torc::ctl {

// After a connection broke: so long its last writes may still run.
constexpr auto kWriteTimeMax = std::chrono::seconds(5);

// As in BackupKey, with a collection as one flat value.
struct SmallKey {
  std::string key;
  bool is_causal;
  std::vector<std::string> values;
  uint64_t expires_at_ms;
  uint64_t gone_at_ms;
  storage::ValueType type;
};

using KeyGroup = std::map<storage::Database, std::vector<SmallKey>>;

struct RestoreTally {
  size_t restored = 0;
  size_t replaced = 0;  // of these
  size_t kept = 0;
  size_t expired = 0;
  size_t deleted = 0;
  std::map<std::string, std::string> refused;  // stored keys, and why

  void add(RestoreTally other);
};

// Leaves the client in any database.
Outcome restore_group(Client& client, KeyGroup group, bool overwrites, RestoreTally& tally);
// Outlasts short trouble, as that does.
Outcome delete_with_retries(Client& client, const std::string& key);

}  // namespace torc::ctl

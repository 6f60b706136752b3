// DatabaseUse: how full the databases with a limit are, in the whole cluster. A plain value.
#pragma once

#include <array>
#include <cstdint>

#include "storage/keys/databases.h"

namespace torc::node {

struct DatabaseUse {
  std::array<uint64_t, storage::kDatabases> bytes{};
  std::array<uint64_t, storage::kDatabases> evicted_keys{};
  storage::DatabaseSet measured{};  // The bytes of the others may still lack keys.
  storage::DatabaseSet full{};      // These refuse the writes that add data.
  storage::DatabaseSet slowed{};    // The writers of these caches wait.
};

}  // namespace torc::node

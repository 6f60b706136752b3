// `torc database`: sets the limit of a database, and shows the sizes and limits.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "daemon/ctl/commands.h"

namespace torc::ctl {

struct DatabaseFlags {
  std::optional<uint32_t> number{};  // Without it, all databases are shown.
  std::string max_size{};            // It is as typed. If it is empty, the limit stays.
  bool evicts = false;
};

Outcome database(Client& client, const DatabaseFlags& flags, bool json);

}  // namespace torc::ctl

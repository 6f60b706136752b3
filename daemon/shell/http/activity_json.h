// The hottest keys and the slowest commands of this daemon as JSON, for the live page. A key or a
// word that is not UTF-8 has \xNN for each byte outside ASCII. Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "daemon/resp/slow_log.h"

namespace torc::shell {

// Returns [{"key", "database", "per_s"}, ...]. Of a long key it has only the beginning.
std::string hot_keys_json(const node::HotKeysReply& hot);

// Returns [{"id", "age_s", "us", "key_us", "daemons_us", "running_us", "words", "client",
// "client_name"}, ...].
std::string slow_commands_json(const std::vector<resp::SlowCommand>& commands,
                               int64_t now_unix_seconds);

}  // namespace torc::shell

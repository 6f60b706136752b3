// The commands that store a hash, set, sorted set or list, as a dump has them. No command has more
// than 1,000,000 arguments, its name included. Pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "daemon/ctl/collection_type.h"

namespace torc::ctl {

// DEL, then HSET, SADD, ZADD or RPUSH, then PEXPIREAT unless `expires_at_ms` is negative, in the
// Redis protocol. Running them twice gives the same key. `elements` are the arguments behind the
// key: a field before its value, a score before its member.
// REQUIRES: `type` is hash, set, zset or list, and `elements` has one or more whole entries.
std::string collection_commands(std::string_view key, std::string_view type,
                                const std::vector<std::string>& elements, long long expires_at_ms);

// Only the commands that add the elements, as views of the arguments.
std::vector<std::vector<std::string_view>> add_commands(std::string_view key,
                                                        const CollectionType& type,
                                                        const std::vector<std::string>& elements);

}  // namespace torc::ctl

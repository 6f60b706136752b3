// The commands that store a key, as a dump has them. No command has more than
// 1,000,000 arguments, its name included. Pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "daemon/ctl/collection_type.h"

namespace torc::ctl {

// In the Redis protocol: SET for a string, TORC.SETV for a causal key, and for a collection DEL,
// then HSET, SADD, ZADD or RPUSH, then PEXPIREAT. A negative `expires_at_ms` is none. `elements`
// are the values, or the arguments behind the key: a field before its value, a score before its
// member.
// REQUIRES: `type` is as a daemon's TYPE answers, and `elements` has one or more whole entries.
std::string dump_commands(std::string_view key, std::string_view type,
                          const std::vector<std::string>& elements, long long expires_at_ms);

// Only the commands that add the elements, as views of the arguments.
std::vector<std::vector<std::string_view>> add_commands(std::string_view key,
                                                        const CollectionType& type,
                                                        const std::vector<std::string>& elements);

}  // namespace torc::ctl

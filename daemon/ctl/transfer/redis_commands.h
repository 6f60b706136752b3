// RedisCommands: the commands of one Redis, and what the tool knows of each. What it does not know
// never counts as harmless, so a newer Redis, a fork or a module cannot lose data in silence. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "daemon/ctl/client.h"

namespace torc::ctl {

class RedisCommands {
 public:
  // What a call may change without CLIENT TRACKING naming the key.
  enum class Untracked { kNothing, kGroups, kDatabases, kUnknown };

  // Of a Redis that refuses COMMAND: any of its reads might be a write.
  RedisCommands() = default;
  // From the answer to COMMAND.
  explicit RedisCommands(const redisReply& listed);

  // `name` is as INFO commandstats has it.
  Untracked untracked_by(std::string_view name) const;
  // One that seems to give lifetimes which the tool cannot read. Empty if there is none.
  std::string unknown_lifetime_command() const;

 private:
  std::map<std::string, bool, std::less<>> is_write_;  // by name, in lower case
};

// Whether INFO says of each database that no element of a key has a lifetime.
bool denies_element_lifetimes(std::string_view info);

// The number of calls by command, from INFO commandstats.
using CommandCalls = std::map<std::string, uint64_t, std::less<>>;
CommandCalls read_command_calls(std::string_view info);

}  // namespace torc::ctl

#include "daemon/node/values/aborts.h"

#include <algorithm>
#include <array>

#include "daemon/node/values/call.h"
#include "daemon/node/values/words.h"

namespace torc::node {

bool aborts(std::string_view error) {
  // These errors are listed one by one, since their codes alone do not tell them from others.
  constexpr auto kOthers = std::to_array<std::string_view>(
      {kReservedKey, kUnnamedKey, kOnlyMemoryUsage, kOverwritesCausalKey, kDamagedCollection,
       kReservedChannelError, kNoRoomOnDisks});
  return error.starts_with("TOOBIG ") || error.starts_with("UNAVAILABLE ") ||
         std::ranges::contains(kOthers, error);
}

bool is_in_scripts_of_redis(std::string_view command) {
  // These commands lack the flag "noscript" in Valkey's answer to COMMAND.
  // clang-format off
  constexpr auto kNames = std::to_array<std::string_view>({
      "ASKING", "CLUSTER", "COMMAND", "FLUSHALL", "FLUSHDB", "LASTSAVE", "LOLWUT", "MIGRATE",
      "PFDEBUG", "PFSELFTEST", "READONLY", "READWRITE", "SLOWLOG", "SWAPDB"});
  // clang-format on
  return std::ranges::any_of(
      kNames, [command](std::string_view name) { return equals_word(command, name); });
}

}  // namespace torc::node

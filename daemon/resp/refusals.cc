#include "daemon/resp/refusals.h"

#include <array>

namespace torc::resp {
namespace {

struct Group {
  std::string_view reason;
  std::string_view names;  // in capitals, a blank around each
};

constexpr auto kGroups = std::to_array<Group>({
    {"is for replicas, and torc copies every key by itself: add a member with `torcd --join`, or "
     "copy from a Redis with `torc import --from`",
     " REPLICAOF SLAVEOF "},
    {"is for replicas, and no Redis can be one of torc: copy the keys with `torc export`",
     " PSYNC REPLCONF SYNC "},
    {"is not needed, since every daemon takes writes: stop one, or remove it with `torc leave`",
     " FAILOVER "},
    {"is not needed, since every write is stored on disk: for a copy, use `torc backup`",
     " BGREWRITEAOF BGSAVE SAVE "},
    {"is for the internals of Redis: look at torc with INFO, SLOWLOG or `torc status`",
     " DEBUG PFDEBUG PFSELFTEST "},
    {"is for modules, and torc loads none: put the logic into a script, and use EVAL", " MODULE "},
    {"would have to move all keys of two databases at one moment: have the clients SELECT the "
     "other one",
     " SWAPDB "},
    {"is not available: copy keys to a Redis with `torc export`, or with DUMP and RESTORE",
     " MIGRATE "},
    {"is not available: send the daemon SIGTERM, or remove it with `torc leave`", " SHUTDOWN "},
    {"is not available: look at SLOWLOG, INFO commandstats or the metrics", " LATENCY "},
});

}  // namespace

std::optional<std::string> refusal_of(std::string_view name) {
  constexpr size_t kRefusedNameBytesMax = 32;
  if (name.size() > kRefusedNameBytesMax || name.contains(' ')) return std::nullopt;
  std::string wanted = " " + std::string(name) + " ";
  for (char& c : wanted) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  for (const Group& group : kGroups) {
    if (!group.names.contains(wanted)) continue;
    return "ERR '" + wanted.substr(1, name.size()) + "' " + std::string(group.reason);
  }
  return std::nullopt;
}

}  // namespace torc::resp

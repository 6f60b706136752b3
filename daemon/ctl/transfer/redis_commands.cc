#include "daemon/ctl/transfer/redis_commands.h"

#include <algorithm>
#include <ranges>

#include "daemon/input/number.h"
#include "daemon/input/text.h"

namespace torc::ctl {
namespace {

// Tracking names each key that these change. Not so for BITFIELD, which may append zeros and fail.
constexpr std::string_view kTrackedWrites =
    " copy del delex delifeq expire expireat flushall flushdb migrate move persist pexpire"
    " pexpireat rename renamenx restore restore-asking sort unlink"
    " append bitop decr decrby getdel getex getset incr incrby incrbyfloat increx mset msetex"
    " msetnx pfadd pfmerge psetex set setbit setex setnx setrange"
    " hdel hexpire hexpireat hgetdel hgetex hincrby hincrbyfloat hmset hpersist hpexpire"
    " hpexpireat hset hsetex hsetnx"
    " blmove blmpop blpop brpop brpoplpush linsert lmove lmpop lpop lpush lpushx lrem lset ltrim"
    " rpop rpoplpush rpush rpushx"
    " sadd sdiffstore sinterstore smove spop srem sunionstore"
    " bzmpop bzpopmax bzpopmin geoadd georadius georadiusbymember geosearchstore zadd zdiffstore"
    " zincrby zinterstore zmpop zpopmax zpopmin zrangestore zrem zremrangebylex zremrangebyrank"
    " zremrangebyscore zunionstore"
    " xadd xdel xtrim ";
// Tracking tells if these delete a message, but not of the rest.
constexpr std::string_view kGroupWrites =
    " xack xackdel xautoclaim xclaim xdelex xgroup xnack xreadgroup xsetid ";
// Of keys, fields and members; KeyReader reads them all.
constexpr std::string_view kLifetimeWrites =
    " expire expireat pexpire pexpireat hexpire hexpireat hpexpire hpexpireat"
    " sexpire sexpireat spexpire spexpireat ";

bool is_listed(std::string_view name, std::string_view list) {
  return list.contains(" " + std::string(name) + " ");
}

auto lines_in(std::string_view text) {
  return text | std::views::split('\n') |
         std::views::transform([](auto line) { return std::string_view(line); });
}

}  // namespace

RedisCommands::RedisCommands(const redisReply& listed) {
  constexpr size_t kFlags = 2;
  constexpr size_t kSubcommands = 9;
  const auto add = [this](const redisReply& command) {
    if (command.elements <= kFlags) return;
    is_write_[input::lower_case(text_of(*command.element[0]))] =
        std::ranges::any_of(parts_of(*command.element[kFlags]),
                            [](const redisReply* flag) { return text_of(*flag) == "write"; });
  };
  for (const redisReply* const command : parts_of(listed)) {
    add(*command);
    if (command->elements <= kSubcommands) continue;
    for (const redisReply* const one : parts_of(*command->element[kSubcommands])) add(*one);
  }
}

RedisCommands::Untracked RedisCommands::untracked_by(std::string_view name) const {
  const std::string_view family = name.substr(0, name.find('|'));
  if (is_listed(family, kTrackedWrites)) return Untracked::kNothing;
  if (is_listed(family, kGroupWrites)) return Untracked::kGroups;
  if (family == "swapdb") return Untracked::kDatabases;
  // DEBUG does not call itself a write, but can load and make keys.
  const auto found = is_write_.find(name);
  const bool is_read = found != is_write_.end() && !found->second && family != "debug";
  return is_read ? Untracked::kNothing : Untracked::kUnknown;
}

std::string RedisCommands::unknown_lifetime_command() const {
  for (const auto& [name, is_write] : is_write_) {
    if (is_write && name.contains("expire") && !is_listed(name, kLifetimeWrites)) return name;
  }
  return {};
}

bool denies_element_lifetimes(std::string_view info) {
  return std::ranges::all_of(lines_in(info), [](std::string_view line) {
    const bool is_database = input::take_number<uint64_t>(line, "db") && line.starts_with(":keys=");
    // In the words of Redis, and of Valkey.
    return !is_database || line.contains(",subexpiry=0") ||
           line.contains(",keys_with_volatile_items=0");
  });
}

CommandCalls read_command_calls(std::string_view info) {
  constexpr std::string_view kPrefix = "cmdstat_";
  constexpr std::string_view kCalls = ":calls=";
  CommandCalls calls;
  for (const std::string_view line : lines_in(info)) {
    const size_t end = line.find(kCalls);
    if (!line.starts_with(kPrefix) || end == line.npos) continue;
    std::string_view rest = line.substr(end);
    calls[input::lower_case(line.substr(kPrefix.size(), end - kPrefix.size()))] =
        input::take_number<uint64_t>(rest, kCalls).value_or(0);
  }
  return calls;
}

}  // namespace torc::ctl

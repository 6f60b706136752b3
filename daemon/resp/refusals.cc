#include "daemon/resp/refusals.h"

#include <array>

namespace torc::resp {
namespace {

struct Group {
  std::string_view reason;
  std::string_view names;  // in capitals, a blank around each
};

constexpr auto kGroups = std::to_array<Group>({
    {"changes several keys in one step, and torc changes one", " COPY MSETNX RENAME RENAMENX "},
    {"is a script or function, and torc runs none",
     " EVAL EVALSHA EVALSHA_RO EVAL_RO FCALL FCALL_RO FUNCTION SCRIPT "},
    {"is not available in this version of torc",
     " BITCOUNT BITFIELD BITFIELD_RO BITOP BITPOS GETBIT LCS OBJECT RANDOMKEY SETBIT SUBSTR "
     "TOUCH "},
    {"is refused: it would delete all data of the cluster", " FLUSHALL FLUSHDB SWAPDB "},
    {"is for lists, and torc stores strings only",
     " BLMOVE BLMPOP BLPOP BRPOP BRPOPLPUSH LINDEX LINSERT LLEN LMOVE LMPOP LPOP LPOS LPUSH LPUSHX "
     "LRANGE"
     " LREM LSET LTRIM RPOP RPOPLPUSH RPUSH RPUSHX SORT SORT_RO "},
    {"is for hashes, and torc stores strings only",
     " HDEL HEXISTS HGET HGETALL HINCRBY HINCRBYFLOAT HKEYS HLEN HMGET HMSET HRANDFIELD HSCAN HSET "
     "HSETNX"
     " HSTRLEN HVALS "},
    {"is for sets, and torc stores strings only",
     " SADD SCARD SDIFF SDIFFSTORE SINTER SINTERCARD SINTERSTORE SISMEMBER SMEMBERS SMISMEMBER "
     "SMOVE SPOP"
     " SRANDMEMBER SREM SSCAN SUNION SUNIONSTORE "},
    {"is for sorted sets, and torc stores strings only",
     " BZMPOP BZPOPMAX BZPOPMIN GEOADD GEODIST GEOHASH GEOPOS GEORADIUS GEORADIUSBYMEMBER GEOSEARCH"
     " GEOSEARCHSTORE ZADD ZCARD ZCOUNT ZDIFF ZDIFFSTORE ZINCRBY ZINTER ZINTERCARD ZINTERSTORE "
     "ZLEXCOUNT"
     " ZMPOP ZMSCORE ZPOPMAX ZPOPMIN ZRANDMEMBER ZRANGE ZRANGEBYLEX ZRANGEBYSCORE ZRANGESTORE "
     "ZRANK ZREM"
     " ZREMRANGEBYLEX ZREMRANGEBYRANK ZREMRANGEBYSCORE ZREVRANGE ZREVRANGEBYLEX ZREVRANGEBYSCORE "
     "ZREVRANK"
     " ZSCAN ZSCORE ZUNION ZUNIONSTORE "},
    {"is for streams, and torc stores strings only",
     " XACK XADD XAUTOCLAIM XCLAIM XDEL XGROUP XINFO XLEN XPENDING XRANGE XREAD XREADGROUP "
     "XREVRANGE XSETID"
     " XTRIM "},
    {"is for HyperLogLogs, and torc stores strings only", " PFADD PFCOUNT PFMERGE "},
    {"is for messages between clients, and torc passes none on",
     " PSUBSCRIBE PUBLISH PUBSUB PUNSUBSCRIBE SPUBLISH SSUBSCRIBE SUBSCRIBE SUNSUBSCRIBE "
     "UNSUBSCRIBE "},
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

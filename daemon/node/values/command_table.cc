#include "daemon/node/values/command_table.h"

#include <algorithm>
#include <array>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/stream_words.h"

namespace torc::node {
namespace {

constexpr std::string_view kReads = "readonly";
constexpr std::string_view kReadsFast = "readonly fast";
constexpr std::string_view kWrites = "write denyoom";
constexpr std::string_view kWritesFast = "write denyoom fast";
constexpr std::string_view kRemoves = "write";
constexpr std::string_view kRemovesFast = "write fast";
constexpr std::string_view kReadsBlocking = "readonly blocking";
constexpr std::string_view kWritesBlocking = "write denyoom blocking";
constexpr std::string_view kRemovesBlocking = "write blocking";

constexpr KeyPlaces kOneKey{1, 1, 1};
constexpr KeyPlaces kTwoKeys{1, 2, 1};
constexpr KeyPlaces kAllKeys{1, -1, 1};
constexpr KeyPlaces kPairs{1, -1, 2};
constexpr KeyPlaces kCountedKeys{.count_at = 1};
constexpr KeyPlaces kCountedPairs{.count_at = 1, .counted_step = 2};
constexpr KeyPlaces kKeyAndCounted{1, 1, 1, 2};
constexpr KeyPlaces kSecondWord{2, 2, 1};
constexpr KeyPlaces kKeysAndTimeout{1, -2, 1};
constexpr KeyPlaces kTimeoutAndCounted{.count_at = 2};
constexpr KeyPlaces kStreamKeys{.follow_streams = true};

// clang-format off
constexpr auto kRows = std::to_array<ValueCommand>({
    {{"APPEND", 3, kWritesFast, kOneKey, "string", "Appends to a value, and answers its length"}, commands::append, outlooks::brings_value},
    {{"DECR", 2, kWritesFast, kOneKey, "string", "Subtracts 1 from an integer"}, commands::incr, outlooks::incr},
    {{"DECRBY", 3, kWritesFast, kOneKey, "string", "Subtracts a number from an integer"}, commands::incr, outlooks::incr},
    {{"DELEX", -2, kRemovesFast, kOneKey, "string", "Deletes a key if it has, or does not have, this value"}, commands::delex, outlooks::delex},
    {{"DELIFEQ", 3, kRemovesFast, kOneKey, "string", "Deletes a key if it has this value"}, commands::delifeq, outlooks::brings_value},
    {{"GET", 2, kReadsFast, kOneKey, "string", "Reads a value"}, commands::get},
    {{"GETDEL", 2, kRemovesFast, kOneKey, "string", "Reads and deletes a value"}, commands::getdel, outlooks::exchange},
    {{"GETEX", -2, kRemovesFast, kOneKey, "string", "Reads a value, then sets when it expires"}, commands::getex, outlooks::getex},
    {{"GETRANGE", 4, kReads, kOneKey, "string", "Reads a part of a value"}, commands::getrange},
    {{"GETSET", 3, kWritesFast, kOneKey, "string", "Writes a value, and answers the one before"}, commands::getset, outlooks::exchange},
    {{"INCR", 2, kWritesFast, kOneKey, "string", "Adds 1 to an integer"}, commands::incr, outlooks::incr},
    {{"INCRBY", 3, kWritesFast, kOneKey, "string", "Adds a number to an integer"}, commands::incr, outlooks::incr},
    {{"INCRBYFLOAT", 3, kWritesFast, kOneKey, "string", "Adds a decimal number to another"}, commands::incrbyfloat, outlooks::incrbyfloat},
    {{"LCS", -3, kReads, kTwoKeys, "string", "The longest common subsequence of two values"}, commands::lcs},
    {{"MGET", -2, kReadsFast, kAllKeys, "string", "Reads several values"}, commands::mget},
    {{"MSET", -3, kWrites, kPairs, "string", "Writes several values"}, commands::mset, outlooks::mset},
    {{"MSETEX", -4, kWrites, kCountedPairs, "string", "Writes several values with one expiry"}, commands::msetex, outlooks::msetex},
    {{"MSETNX", -3, kWrites, kPairs, "string", "Writes several values if none of the keys has one"}, commands::mset},
    {{"PSETEX", 4, kWrites, kOneKey, "string", "Writes a value that expires after milliseconds"}, commands::setex, outlooks::setex},
    {{"SET", -3, kWrites, kOneKey, "string", "Writes a value"}, commands::set, outlooks::set},
    {{"SETEX", 4, kWrites, kOneKey, "string", "Writes a value that expires after seconds"}, commands::setex, outlooks::setex},
    {{"SETNX", 3, kWritesFast, kOneKey, "string", "Writes a value if the key has none"}, commands::setnx, outlooks::brings_value},
    {{"SETRANGE", 4, kWrites, kOneKey, "string", "Overwrites a part of a value, and answers its length"}, commands::setrange, outlooks::setrange},
    {{"STRLEN", 2, kReadsFast, kOneKey, "string", "A value's length"}, commands::strlen},
    {{"SUBSTR", 4, kReads, kOneKey, "string", "Reads a part of a value"}, commands::getrange},
    {{"BITCOUNT", -2, kReads, kOneKey, "bitmap", "Counts the bits that are 1"}, commands::bitcount},
    {{"BITFIELD", -2, kWrites, kOneKey, "bitmap", "Reads, writes and adds to integers of any width in a value"}, commands::bitfield, outlooks::bitfield},
    {{"BITFIELD_RO", -2, kReadsFast, kOneKey, "bitmap", "Reads integers of any width in a value"}, commands::bitfield},
    {{"BITOP", -4, kWrites, {2, -1, 1}, "bitmap", "Stores the AND, OR, XOR or NOT of values"}, commands::bitop},
    {{"BITPOS", -3, kReads, kOneKey, "bitmap", "Finds the first bit that is 0, or 1"}, commands::bitpos},
    {{"GETBIT", 3, kReadsFast, kOneKey, "bitmap", "Reads one bit"}, commands::getbit},
    {{"SETBIT", 4, kWrites, kOneKey, "bitmap", "Writes one bit, and answers the one before"}, commands::setbit},
    {{"PFADD", -2, kWritesFast, kOneKey, "hyperloglog", "Adds elements to a HyperLogLog"}, commands::pfadd},
    {{"PFCOUNT", -2, kReads, kAllKeys, "hyperloglog", "Estimates how many different elements HyperLogLogs have seen"}, commands::pfcount},
    {{"PFMERGE", -2, kWrites, kAllKeys, "hyperloglog", "Adds HyperLogLogs to the first"}, commands::pfmerge},
    {{"COPY", -3, kWrites, kTwoKeys, "keyspace", "Copies a value and its expiry to another key"}, commands::copy},
    {{"DEL", -2, kRemoves, kAllKeys, "keyspace", "Deletes keys"}, commands::del, outlooks::del},
    {{"DUMP", 2, kReads, kOneKey, "keyspace", "A value in the format of Redis, for RESTORE"}, commands::dump},
    {{"EXISTS", -2, kReadsFast, kAllKeys, "keyspace", "Counts which of the keys exist"}, commands::exists},
    {{"EXPIRE", -3, kRemovesFast, kOneKey, "keyspace", "Has a key expire after seconds"}, commands::expire, outlooks::expire},
    {{"EXPIREAT", -3, kRemovesFast, kOneKey, "keyspace", "Has a key expire at a time in seconds"}, commands::expire, outlooks::expire},
    {{"EXPIRETIME", 2, kReadsFast, kOneKey, "keyspace", "When a key expires, in seconds"}, commands::ttl},
    {{"MEMORY", -2, kReads, kSecondWord, "keyspace", "The bytes of a key and its value (USAGE only)"}, commands::memory},
    {{"OBJECT", -2, kReads, kSecondWord, "keyspace", "Tells how a value is stored"}, commands::object, outlooks::subcommand},
    {{"PERSIST", 2, kRemovesFast, kOneKey, "keyspace", "Has a key never expire"}, commands::expire},
    {{"PEXPIRE", -3, kRemovesFast, kOneKey, "keyspace", "Has a key expire after milliseconds"}, commands::expire, outlooks::expire},
    {{"PEXPIREAT", -3, kRemovesFast, kOneKey, "keyspace", "Has a key expire at a time in milliseconds"}, commands::expire, outlooks::expire},
    {{"PEXPIRETIME", 2, kReadsFast, kOneKey, "keyspace", "When a key expires, in milliseconds"}, commands::ttl},
    {{"PTTL", 2, kReadsFast, kOneKey, "keyspace", "How many milliseconds a key has left"}, commands::ttl},
    {{"MOVE", 3, kRemovesFast, kOneKey, "keyspace", "Moves a key to another database"}, commands::move_key},
    {{"RENAME", 3, kRemoves, kTwoKeys, "keyspace", "Gives a value another key"}, commands::rename},
    {{"RENAMENX", 3, kRemovesFast, kTwoKeys, "keyspace", "Gives a value another key, if that has none"}, commands::rename},
    {{"RESTORE", -4, kWrites, kOneKey, "keyspace", "Stores what DUMP has answered"}, commands::restore},
    {{"RESTORE-ASKING", -4, kWrites, kOneKey, "keyspace", "RESTORE, as MIGRATE sends it from a Redis Cluster"}, commands::restore},
    {{"SORT", -2, kWrites, kOneKey, "keyspace", "The elements of a list, set or sorted set in order"}, commands::sort, outlooks::takes_elements},
    {{"SORT_RO", -2, kReads, kOneKey, "keyspace", "SORT for those who may only read"}, commands::sort},
    {{"TOUCH", -2, kReadsFast, kAllKeys, "keyspace", "Counts which of the keys exist"}, commands::exists},
    {{"TTL", 2, kReadsFast, kOneKey, "keyspace", "How many seconds a key has left"}, commands::ttl},
    {{"TYPE", 2, kReadsFast, kOneKey, "keyspace", "The type of a value"}, commands::type},
    {{"UNLINK", -2, kRemovesFast, kAllKeys, "keyspace", "Deletes keys"}, commands::del, outlooks::del},
    {{"HDEL", -3, kRemovesFast, kOneKey, "hash", "Removes fields"}, commands::hdel},
    {{"HEXISTS", 3, kReadsFast, kOneKey, "hash", "Whether a field exists"}, commands::hexists},
    {{"HEXPIRE", -6, kRemovesFast, kOneKey, "hash", "Has fields expire after seconds"}, commands::hexpire, outlooks::per_field},
    {{"HEXPIREAT", -6, kRemovesFast, kOneKey, "hash", "Has fields expire at a time in seconds"}, commands::hexpire, outlooks::per_field},
    {{"HEXPIRETIME", -5, kReadsFast, kOneKey, "hash", "When fields expire, in seconds"}, commands::httl},
    {{"HGET", 3, kReadsFast, kOneKey, "hash", "Reads a field"}, commands::hget},
    {{"HGETALL", 2, kReads, kOneKey, "hash", "All fields with their values"}, commands::hgetall},
    {{"HGETDEL", -5, kRemovesFast, kOneKey, "hash", "Reads and removes fields"}, commands::hgetdel, outlooks::takes_elements},
    {{"HGETEX", -5, kRemovesFast, kOneKey, "hash", "Reads fields, then sets when they expire"}, commands::hgetex, outlooks::takes_elements},
    {{"HINCRBY", 4, kWritesFast, kOneKey, "hash", "Adds a number to a field"}, commands::hincrby},
    {{"HINCRBYFLOAT", 4, kWritesFast, kOneKey, "hash", "Adds a decimal number to a field"}, commands::hincrbyfloat},
    {{"HKEYS", 2, kReads, kOneKey, "hash", "All fields"}, commands::hgetall},
    {{"HLEN", 2, kReadsFast, kOneKey, "hash", "Counts the fields"}, commands::hlen},
    {{"HMGET", -3, kReadsFast, kOneKey, "hash", "Reads several fields"}, commands::hget},
    {{"HMSET", -4, kWritesFast, kOneKey, "hash", "Writes fields"}, commands::hset},
    {{"HPERSIST", -5, kRemovesFast, kOneKey, "hash", "Has fields never expire"}, commands::hpersist, outlooks::per_field},
    {{"HPEXPIRE", -6, kRemovesFast, kOneKey, "hash", "Has fields expire after milliseconds"}, commands::hexpire, outlooks::per_field},
    {{"HPEXPIREAT", -6, kRemovesFast, kOneKey, "hash", "Has fields expire at a time in milliseconds"}, commands::hexpire, outlooks::per_field},
    {{"HPEXPIRETIME", -5, kReadsFast, kOneKey, "hash", "When fields expire, in milliseconds"}, commands::httl},
    {{"HPTTL", -5, kReadsFast, kOneKey, "hash", "How many milliseconds fields have left"}, commands::httl},
    {{"HRANDFIELD", -2, kReads, kOneKey, "hash", "Picks fields at random"}, commands::hrandfield},
    {{"HSCAN", -3, kReads, kOneKey, "hash", "The fields that match a pattern, with their values"}, commands::hscan},
    {{"HSET", -4, kWritesFast, kOneKey, "hash", "Writes fields, and counts the new ones"}, commands::hset},
    {{"HSETEX", -6, kWritesFast, kOneKey, "hash", "Writes fields with one expiry"}, commands::hsetex},
    {{"HSETNX", 4, kWritesFast, kOneKey, "hash", "Writes a field if it is new"}, commands::hset},
    {{"HSTRLEN", 3, kReadsFast, kOneKey, "hash", "The length of a field's value"}, commands::hstrlen},
    {{"HTTL", -5, kReadsFast, kOneKey, "hash", "How many seconds fields have left"}, commands::httl},
    {{"HVALS", 2, kReads, kOneKey, "hash", "All values"}, commands::hgetall},
    {{"BLMOVE", 6, kWritesBlocking, kTwoKeys, "list", "LMOVE that waits for an element"}, commands::blocking_pop, outlooks::blocking_pop},
    {{"BLMPOP", -5, kRemovesBlocking, kTimeoutAndCounted, "list", "LMPOP that waits for an element"}, commands::blocking_pop, outlooks::blocking_pop},
    {{"BLPOP", -3, kRemovesBlocking, kKeysAndTimeout, "list", "Takes the left element of the first list that has one, or waits"}, commands::blocking_pop, outlooks::blocking_pop},
    {{"BRPOP", -3, kRemovesBlocking, kKeysAndTimeout, "list", "Takes the right element of the first list that has one, or waits"}, commands::blocking_pop, outlooks::blocking_pop},
    {{"BRPOPLPUSH", 4, kWritesBlocking, kTwoKeys, "list", "RPOPLPUSH that waits for an element"}, commands::blocking_pop, outlooks::blocking_pop},
    {{"LINDEX", 3, kReads, kOneKey, "list", "Reads an element"}, commands::lindex},
    {{"LINSERT", 5, kWrites, kOneKey, "list", "Inserts an element beside another"}, commands::linsert},
    {{"LLEN", 2, kReadsFast, kOneKey, "list", "Counts the elements"}, commands::llen},
    {{"LMOVE", 5, kWrites, kTwoKeys, "list", "Moves an element from one end of a list to one of another"}, commands::lmove, outlooks::takes_elements},
    {{"LMPOP", -4, kRemoves, kCountedKeys, "list", "Takes elements from the first list that has some"}, commands::lmpop, outlooks::takes_elements},
    {{"LPOP", -2, kRemovesFast, kOneKey, "list", "Takes elements from the left"}, commands::pop, outlooks::takes_elements},
    {{"LPOS", -3, kReads, kOneKey, "list", "Finds an element"}, commands::lpos},
    {{"LPUSH", -3, kWritesFast, kOneKey, "list", "Adds elements on the left"}, commands::push},
    {{"LPUSHX", -3, kWritesFast, kOneKey, "list", "Adds elements on the left of a list that exists"}, commands::push},
    {{"LRANGE", 4, kReads, kOneKey, "list", "Reads a range"}, commands::lrange},
    {{"LREM", 4, kRemoves, kOneKey, "list", "Removes elements by their value"}, commands::lrem},
    {{"LSET", 4, kWrites, kOneKey, "list", "Overwrites an element"}, commands::lset},
    {{"LTRIM", 4, kRemoves, kOneKey, "list", "Keeps only a range"}, commands::ltrim},
    {{"RPOP", -2, kRemovesFast, kOneKey, "list", "Takes elements from the right"}, commands::pop, outlooks::takes_elements},
    {{"RPOPLPUSH", 3, kWrites, kTwoKeys, "list", "Moves the last element of a list to the front of another"}, commands::lmove, outlooks::takes_elements},
    {{"RPUSH", -3, kWritesFast, kOneKey, "list", "Adds elements on the right"}, commands::push},
    {{"RPUSHX", -3, kWritesFast, kOneKey, "list", "Adds elements on the right of a list that exists"}, commands::push},
    {{"SADD", -3, kWritesFast, kOneKey, "set", "Adds members"}, commands::sadd},
    {{"SCARD", 2, kReadsFast, kOneKey, "set", "Counts the members"}, commands::scard},
    {{"SDIFF", -2, kReads, kAllKeys, "set", "The members of the first set that no other has"}, commands::combine_sets},
    {{"SDIFFSTORE", -3, kWrites, kAllKeys, "set", "Stores what SDIFF answers"}, commands::combine_sets},
    {{"SINTER", -2, kReads, kAllKeys, "set", "The members that all sets have"}, commands::combine_sets},
    {{"SINTERCARD", -3, kReads, kCountedKeys, "set", "Counts the members that all sets have"}, commands::sintercard},
    {{"SINTERSTORE", -3, kWrites, kAllKeys, "set", "Stores what SINTER answers"}, commands::combine_sets},
    {{"SISMEMBER", 3, kReadsFast, kOneKey, "set", "Whether it is a member"}, commands::sismember},
    {{"SMEMBERS", 2, kReads, kOneKey, "set", "All members"}, commands::smembers},
    {{"SMISMEMBER", -3, kReadsFast, kOneKey, "set", "Which of them are members"}, commands::sismember},
    {{"SMOVE", 4, kRemovesFast, kTwoKeys, "set", "Moves a member to another set"}, commands::smove},
    {{"SPOP", -2, kRemovesFast, kOneKey, "set", "Takes members at random"}, commands::spop, outlooks::takes_elements},
    {{"SRANDMEMBER", -2, kReads, kOneKey, "set", "Picks members at random"}, commands::srandmember},
    {{"SREM", -3, kRemovesFast, kOneKey, "set", "Removes members"}, commands::srem},
    {{"SSCAN", -3, kReads, kOneKey, "set", "The members that match a pattern"}, commands::sscan},
    {{"SUNION", -2, kReads, kAllKeys, "set", "The members of any of the sets"}, commands::combine_sets},
    {{"SUNIONSTORE", -3, kWrites, kAllKeys, "set", "Stores what SUNION answers"}, commands::combine_sets},
    {{"BZMPOP", -5, kRemovesBlocking, kTimeoutAndCounted, "sortedset", "ZMPOP that waits for a member"}, commands::blocking_pop, outlooks::blocking_pop},
    {{"BZPOPMAX", -3, kRemovesBlocking, kKeysAndTimeout, "sortedset", "Takes the highest member of the first set that has one, or waits"}, commands::blocking_pop, outlooks::blocking_pop},
    {{"BZPOPMIN", -3, kRemovesBlocking, kKeysAndTimeout, "sortedset", "Takes the lowest member of the first set that has one, or waits"}, commands::blocking_pop, outlooks::blocking_pop},
    {{"ZADD", -4, kWritesFast, kOneKey, "sortedset", "Adds members, or changes their scores"}, commands::zadd},
    {{"ZCARD", 2, kReadsFast, kOneKey, "sortedset", "Counts the members"}, commands::zcard},
    {{"ZCOUNT", 4, kReadsFast, kOneKey, "sortedset", "Counts the members in a range of scores"}, commands::zcount},
    {{"ZDIFF", -3, kReads, kCountedKeys, "sortedset", "The members of the first set that no other has"}, commands::combine_sorted_sets},
    {{"ZDIFFSTORE", -4, kWrites, kKeyAndCounted, "sortedset", "Stores what ZDIFF answers"}, commands::combine_sorted_sets},
    {{"ZINCRBY", 4, kWritesFast, kOneKey, "sortedset", "Adds a number to a score"}, commands::zadd},
    {{"ZINTER", -3, kReads, kCountedKeys, "sortedset", "The members that all sets have"}, commands::combine_sorted_sets},
    {{"ZINTERCARD", -3, kReads, kCountedKeys, "sortedset", "Counts the members that all sets have"}, commands::combine_sorted_sets},
    {{"ZINTERSTORE", -4, kWrites, kKeyAndCounted, "sortedset", "Stores what ZINTER answers"}, commands::combine_sorted_sets},
    {{"ZLEXCOUNT", 4, kReadsFast, kOneKey, "sortedset", "Counts the members in a range of names"}, commands::zcount},
    {{"ZMPOP", -4, kRemoves, kCountedKeys, "sortedset", "Takes members from the first set that has some"}, commands::zmpop, outlooks::takes_elements},
    {{"ZMSCORE", -3, kReadsFast, kOneKey, "sortedset", "The scores of several members"}, commands::zscore},
    {{"ZPOPMAX", -2, kRemovesFast, kOneKey, "sortedset", "Takes the members with the highest scores"}, commands::zpop, outlooks::takes_elements},
    {{"ZPOPMIN", -2, kRemovesFast, kOneKey, "sortedset", "Takes the members with the lowest scores"}, commands::zpop, outlooks::takes_elements},
    {{"ZRANDMEMBER", -2, kReads, kOneKey, "sortedset", "Picks members at random"}, commands::zrandmember},
    {{"ZRANGE", -4, kReads, kOneKey, "sortedset", "Reads a range of ranks, scores or names"}, commands::zrange},
    {{"ZRANGEBYLEX", -4, kReads, kOneKey, "sortedset", "Reads a range of names"}, commands::zrange},
    {{"ZRANGEBYSCORE", -4, kReads, kOneKey, "sortedset", "Reads a range of scores"}, commands::zrange},
    {{"ZRANGESTORE", -5, kWrites, kTwoKeys, "sortedset", "Stores what ZRANGE answers"}, commands::zrange},
    {{"ZRANK", -3, kReadsFast, kOneKey, "sortedset", "A member's rank"}, commands::zrank},
    {{"ZREM", -3, kRemovesFast, kOneKey, "sortedset", "Removes members"}, commands::zrem},
    {{"ZREMRANGEBYLEX", 4, kRemoves, kOneKey, "sortedset", "Removes a range of names"}, commands::zremrange},
    {{"ZREMRANGEBYRANK", 4, kRemoves, kOneKey, "sortedset", "Removes a range of ranks"}, commands::zremrange},
    {{"ZREMRANGEBYSCORE", 4, kRemoves, kOneKey, "sortedset", "Removes a range of scores"}, commands::zremrange},
    {{"ZREVRANGE", -4, kReads, kOneKey, "sortedset", "Reads a range of ranks, from the highest score down"}, commands::zrange},
    {{"ZREVRANGEBYLEX", -4, kReads, kOneKey, "sortedset", "Reads a range of names, backwards"}, commands::zrange},
    {{"ZREVRANGEBYSCORE", -4, kReads, kOneKey, "sortedset", "Reads a range of scores, from the highest down"}, commands::zrange},
    {{"ZREVRANK", -3, kReadsFast, kOneKey, "sortedset", "A member's rank, from the highest score down"}, commands::zrank},
    {{"ZSCAN", -3, kReads, kOneKey, "sortedset", "The members that match a pattern, with their scores"}, commands::zscan},
    {{"ZSCORE", 3, kReadsFast, kOneKey, "sortedset", "A member's score"}, commands::zscore},
    {{"ZUNION", -3, kReads, kCountedKeys, "sortedset", "The members of any of the sets"}, commands::combine_sorted_sets},
    {{"ZUNIONSTORE", -4, kWrites, kKeyAndCounted, "sortedset", "Stores what ZUNION answers"}, commands::combine_sorted_sets},
    {{"GEOADD", -5, kWrites, kOneKey, "geo", "Adds members with their positions to a sorted set"}, commands::geoadd},
    {{"GEODIST", -4, kReads, kOneKey, "geo", "The distance between two members"}, commands::geodist},
    {{"GEOHASH", -2, kReads, kOneKey, "geo", "The positions of members, as geohashes"}, commands::geopos},
    {{"GEOPOS", -2, kReads, kOneKey, "geo", "The positions of members"}, commands::geopos},
    {{"GEORADIUS", -6, kWrites, kOneKey, "geo", "Finds or stores the members near a position"}, commands::geosearch, outlooks::georadius},
    {{"GEORADIUSBYMEMBER", -5, kWrites, kOneKey, "geo", "Finds or stores the members near another"}, commands::geosearch, outlooks::georadius},
    {{"GEORADIUSBYMEMBER_RO", -5, kReads, kOneKey, "geo", "Finds the members near another"}, commands::geosearch},
    {{"GEORADIUS_RO", -6, kReads, kOneKey, "geo", "Finds the members near a position"}, commands::geosearch},
    {{"GEOSEARCH", -7, kReads, kOneKey, "geo", "Finds the members in a circle, a box or a polygon"}, commands::geosearch},
    {{"GEOSEARCHSTORE", -8, kWrites, kTwoKeys, "geo", "Stores what GEOSEARCH finds"}, commands::geosearch},
    {{"XACK", -4, kRemovesFast, kOneKey, "stream", "Marks pending entries as done"}, commands::xack},
    {{"XACKDEL", -6, kRemovesFast, kOneKey, "stream", "Marks pending entries as done, and removes them"}, commands::xackdel, outlooks::per_field},
    {{"XADD", -5, kWritesFast, kOneKey, "stream", "Appends an entry, and answers its id"}, commands::xadd},
    {{"XAUTOCLAIM", -6, kRemovesFast, kOneKey, "stream", "Gives entries that have been pending for long to a consumer"}, commands::xautoclaim, outlooks::takes_elements},
    {{"XCLAIM", -6, kRemovesFast, kOneKey, "stream", "Gives pending entries to a consumer"}, commands::xclaim, outlooks::takes_elements},
    {{"XDEL", -3, kRemovesFast, kOneKey, "stream", "Removes entries"}, commands::xdel},
    {{"XDELEX", -5, kRemovesFast, kOneKey, "stream", "Removes entries, with regard to the groups that need them"}, commands::xdelex, outlooks::per_field},
    {{"XGROUP", -2, kWrites, kSecondWord, "stream", "Creates, sets or removes consumer groups and their consumers"}, commands::xgroup, outlooks::subcommand},
    {{"XINFO", -2, kReads, kSecondWord, "stream", "Describes a stream, its groups or their consumers"}, commands::xinfo, outlooks::subcommand},
    {{"XLEN", 2, kReadsFast, kOneKey, "stream", "Counts the entries"}, commands::xlen},
    {{"XPENDING", -3, kReads, kOneKey, "stream", "The entries that a group has read and not acknowledged"}, commands::xpending},
    {{"XRANGE", -4, kReads, kOneKey, "stream", "Reads a range of ids"}, commands::xrange},
    {{"XREAD", -4, kReadsBlocking, kStreamKeys, "stream", "Reads the entries behind an id, or waits"}, commands::xread, outlooks::xread},
    {{"XREADGROUP", -7, kRemovesBlocking, kStreamKeys, "stream", "Reads entries for a consumer of a group, or waits"}, commands::xread, outlooks::xread},
    {{"XREVRANGE", -4, kReads, kOneKey, "stream", "Reads a range of ids, backwards"}, commands::xrange},
    {{"XSETID", -3, kWritesFast, kOneKey, "stream", "Sets the last id"}, commands::xsetid},
    {{"XTRIM", -4, kRemoves, kOneKey, "stream", "Removes the oldest entries"}, commands::xtrim},
    {{"ECHO", 2, "fast", {}, "connection", "Returns its argument"}, commands::echo},
    {{"PING", -1, "fast", {}, "connection", "Answers PONG"}, commands::echo},
    {{"TIME", 1, "loading stale fast", {}, "connection", "The cluster's time: seconds and microseconds"}, commands::time},
    {{"PUBLISH", 3, "pubsub loading stale fast", {}, "pubsub", "Sends a message to the subscribers of a channel"}, commands::publish},
    {{"SPUBLISH", 3, "pubsub loading stale fast", {}, "pubsub", "Sends a message to those who have subscribed with SSUBSCRIBE"}, commands::publish},
});
// clang-format on

constexpr auto kRowsByName = [] {
  auto rows = kRows;
  std::ranges::sort(rows, {}, &ValueCommand::name);
  return rows;
}();

constexpr uint64_t kWorkOfCall = 100;

// Adds a `keymiss` event for each absent key that the command only looks up, or whose value it
// answers.
void notify_misses(const ValueCommand& command, Call& call) {
  constexpr auto kReadFirst =
      std::to_array<std::string_view>({"COPY", "GEORADIUS", "GEORADIUSBYMEMBER", "GETDEL", "GETEX",
                                       "GETSET", "HGETEX", "SORT", "XACK", "XAUTOCLAIM", "XCLAIM"});
  const std::string_view name = command.name;
  const std::vector<size_t> all = command.keys_in(call.arguments);
  std::span<const size_t> read = all;
  if (all.empty() || name == "OBJECT" || name == "MEMORY") return;
  if (name.ends_with("STORE") || name == "BITOP") {
    read = read.subspan(1);
  } else if (std::ranges::contains(kReadFirst, name) ||
             (name == "SET" && command.outlook(call.arguments).reveals) ||
             (name == "BITFIELD" && command.outlook(call.arguments).only_reads)) {
    read = read.first(1);
  } else if (!command.reads() && name != "PFMERGE") {
    return;
  }
  for (const size_t i : read) {
    const Key* const key = call.keyspace.find(storage::stored_key(call.database(), call[i]));
    if (key != nullptr && !key->state.value) call.keyspace.notified.add(key->name, "keymiss");
  }
}

}  // namespace

std::vector<size_t> CommandFacts::keys_in(const Arguments& arguments) const {
  std::vector<size_t> places;
  const auto size = static_cast<int64_t>(arguments.size());
  const int64_t last = std::min<int64_t>(keys.last < 0 ? size + keys.last : keys.last, size - 1);
  for (int64_t i = keys.first; i != 0 && i <= last; i += keys.step) places.push_back(i);
  if (keys.follow_streams) {
    const commands::Range streams = commands::stream_keys_in(arguments);
    for (size_t i = streams.begin; i < streams.end; ++i) places.push_back(i);
  }
  if (keys.count_at == 0) return places;
  const int64_t count = parse_integer(arguments[keys.count_at]).value_or(0);
  for (int64_t i = 0; i < count && count <= (size - keys.count_at - 1) / keys.counted_step; ++i)
    places.push_back(keys.count_at + 1 + i * keys.counted_step);
  return places;
}

std::span<const ValueCommand> value_commands() {
  return kRowsByName;
}

const ValueCommand* find_value_command(std::string_view name) {
  return find_by_name(value_commands(), name);
}

namespace {

std::string try_call(const ValueCommand& command, const Arguments& arguments, Caller& caller,
                     Keyspace& keyspace, std::string& out) {
  Call call(arguments, caller, keyspace, out);
  if (!keyspace.disk.is_open() && !keyspace.disk.lets_pass(command, call)) return kNoRoomOnDisks;
  const size_t notified = keyspace.notified.events.size();
  if ((keyspace.notified.classes & kMissEvents) != 0) notify_misses(command, call);
  command.function(call);
  keyspace.work += kWorkOfCall + arguments.size() + out.size() / 4;
  if (call.failed()) {
    out.clear();
    keyspace.notified.events.resize(notified);
  }
  if (keyspace.lists_used_keys && command.reads()) {
    for (const size_t i : command.keys_in(arguments)) {
      Key* const key = keyspace.find(storage::stored_key(caller.database, arguments[i]));
      if (key == nullptr) continue;
      key->is_read = true;
      key->is_tracked |= caller.is_tracked;
    }
  }
  return call.take_error();
}

}  // namespace

std::string run_call(const ValueCommand& command, const Arguments& arguments, Caller& caller,
                     Keyspace& keyspace, std::string& out) {
  Waiter* const waiter = keyspace.lacks_pages ? nullptr : keyspace.waiter;
  if (waiter == nullptr) return try_call(command, arguments, caller, keyspace, out);
  // A read names all the pages that it can, and is tried again when they are here. A write may have
  // changed one key before it lacks a page of another, so it waits for each.
  const uint64_t random = caller.random;
  const size_t notified = keyspace.notified.events.size();
  for (;;) {
    waiter->await_each_page(!command.reads());
    std::string error = try_call(command, arguments, caller, keyspace, out);
    waiter->await_each_page(false);
    if (!keyspace.lacks_pages || !command.reads() || !waiter->await_pages()) return error;
    keyspace.lacks_pages = false;
    keyspace.notified.events.resize(notified);
    caller.random = random;
  }
}

}  // namespace torc::node

// The functions of the commands in command_table.cc, in one source file for each type. The table
// has checked the number of words. Commands that differ only a little share a function, which tells
// them apart by their names. Pure.
#pragma once

#include "daemon/node/values/call.h"

namespace torc::node::commands {

// string_commands.cc
void append(Call& call);
void delex(Call& call);
void delifeq(Call& call);
void get(Call& call);
void getdel(Call& call);
void getex(Call& call);
void getrange(Call& call);
void getset(Call& call);
void incr(Call& call);
void incrbyfloat(Call& call);
void mget(Call& call);
void mset(Call& call);
void msetex(Call& call);
void setex(Call& call);
void set(Call& call);
void setnx(Call& call);
void setrange(Call& call);
void strlen(Call& call);

// lcs_command.cc
void lcs(Call& call);

// bit_commands.cc
void bitcount(Call& call);
void bitfield(Call& call);
void bitop(Call& call);
void bitpos(Call& call);
void getbit(Call& call);
void setbit(Call& call);

// dump_commands.cc
void dump(Call& call);
void restore(Call& call);

// hyperloglog_commands.cc
void pfadd(Call& call);
void pfcount(Call& call);
void pfmerge(Call& call);

// key_commands.cc
void copy(Call& call);
void move_key(Call& call);
void del(Call& call);
void exists(Call& call);
void expire(Call& call);
void ttl(Call& call);
void memory(Call& call);
void object(Call& call);
void rename(Call& call);
void type(Call& call);
void echo(Call& call);
void time(Call& call);
void publish(Call& call);

// sort_command.cc
void sort(Call& call);

// field_commands.cc
void hexpire(Call& call);
void hgetdel(Call& call);
void hgetex(Call& call);
void hpersist(Call& call);
void hsetex(Call& call);
void httl(Call& call);

// hash_commands.cc
void hdel(Call& call);
void hexists(Call& call);
void hget(Call& call);
void hgetall(Call& call);
void hincrby(Call& call);
void hincrbyfloat(Call& call);
void hlen(Call& call);
void hset(Call& call);
void hrandfield(Call& call);
void hscan(Call& call);
void hstrlen(Call& call);

// list_commands.cc
void lindex(Call& call);
void linsert(Call& call);
void llen(Call& call);
void lmove(Call& call);
void lmpop(Call& call);
void pop(Call& call);
void pop_first_list(Call& call);  // This runs BLPOP and BRPOP, without their timeout.
void lpos(Call& call);
void push(Call& call);
void lrange(Call& call);
void lrem(Call& call);
void lset(Call& call);
void ltrim(Call& call);

// set_commands.cc
void sadd(Call& call);
void scard(Call& call);
void combine_sets(Call& call);
void sintercard(Call& call);
void sismember(Call& call);
void smembers(Call& call);
void smove(Call& call);
void spop(Call& call);
void srandmember(Call& call);
void srem(Call& call);
void sscan(Call& call);

// sorted_set_commands.cc, sorted_set_ranges.cc
void zadd(Call& call);
void zcard(Call& call);
void zcount(Call& call);
void combine_sorted_sets(Call& call);
void zmpop(Call& call);
void zscore(Call& call);
void zpop(Call& call);
void pop_first_sorted_set(Call& call);  // This runs BZPOPMIN and BZPOPMAX, without their timeout.
void zrandmember(Call& call);
void zrange(Call& call);
void zrank(Call& call);
void zrem(Call& call);
void zremrange(Call& call);
void zscan(Call& call);

// geo_commands.cc, geo_search.cc
void geoadd(Call& call);
void geodist(Call& call);
void geopos(Call& call);
void geosearch(Call& call);

// blocking_pops.cc
void blocking_pop(Call& call);

// stream_commands.cc
void xadd(Call& call);
void xdel(Call& call);
void xlen(Call& call);
void xrange(Call& call);
void xsetid(Call& call);
void xtrim(Call& call);

// stream_reads.cc
void xread(Call& call);

// stream_deletion.cc
void xackdel(Call& call);
void xdelex(Call& call);

// stream_group_commands.cc
void xack(Call& call);
void xautoclaim(Call& call);
void xclaim(Call& call);
void xgroup(Call& call);
void xpending(Call& call);

// stream_info.cc
void xinfo(Call& call);

}  // namespace torc::node::commands

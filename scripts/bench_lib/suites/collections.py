"""Hashes, sets, sorted sets and lists of several sizes, and a sliding-window limiter.

50 connections on many small hashes or sorted sets; 10 on one collection, which send Valkey WAIT 1 in place of WAITAOF.
Commands joined by "and" are sent together, and count as one request.
"""

from ..fills import Script, collection, counters, small_hashes
from ..loads import Load
from ..rows import Options, Parser, Row, Rows, add_number, add_numbers, torc_beside
from ..servers import Valkey

LIMITER = Script("""
    local time = redis.call('TIME')
    local now = time[1] * 1000 + math.floor(time[2] / 1000)
    redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now - ARGV[1])
    if redis.call('ZCARD', KEYS[1]) >= tonumber(ARGV[2]) then return 0 end
    redis.call('ZADD', KEYS[1], now, ARGV[3])
    redis.call('PEXPIRE', KEYS[1], ARGV[1])
    return 1""")

ON_ONE_KEY = [
    ("HSET", "hash", "HSET KEY e:@k v:@r SYNC"),
    ("HGET", "hash", "HGET KEY e:@k"),
    ("SADD of a member that is there", "set", "SADD KEY e:@k SYNC"),
    ("SREM and SADD", "set", "SREM KEY e:@k ; SADD KEY e:@s SYNC"),
    ("ZADD", "zset", "ZADD KEY 1@r e:@k SYNC"),
    ("ZRANGE 0 9", "zset", "ZRANGE KEY 0 9"),
    ("RPUSH and LPOP", "list", "RPUSH KEY e:@r ; LPOP KEY SYNC"),
]


def add_options(parser: Parser) -> None:
    add_number(parser, "--keys", 100_000, "small collections")
    add_numbers(parser, "--sizes", "10,1000,100000", "elements of the one collection")


def rows(options: Options) -> Rows:
    servers, keys, seconds = torc_beside(options, Valkey()), options.keys, options.seconds
    yield Row("HSET in hashes of ten fields", servers, Load("HSET hash:@k field:@d v:@r SYNC", seconds, keys), [small_hashes(keys)])
    yield Row("INCR, to compare the hashes with", servers, Load("INCR counter:@k SYNC", seconds, keys), [counters(keys)])
    for size in options.sizes:
        for title, kind, text in ON_ONE_KEY:
            yield Row(f"{title}, {size:,} elements", servers, Load(text.replace("KEY", f"{kind}:{size}"), seconds, size, connections=10),
                      [collection(kind, size)])
    yield Row("a limiter script", servers, Load(f"{LIMITER} 1 limiter:@k 60000 100 r:@r SYNC", seconds, keys), [LIMITER])

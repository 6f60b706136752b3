"""Geo, FCALL, DUMP, RESTORE, LCS, MSETEX, OBJECT and RANDOMKEY, small and large, each above the nearest simpler command.

A family should reach half the ratio of the row below it. A turn takes a third of --seconds. Small requests come from 50 connections,
those on one collection from 10, and large ones from one; with fewer than 50, Valkey gets WAIT 1 in place of WAITAOF. RESTORE and
COPY come from one connection, the small ones 100 at a time.
"""

import random
import time
from dataclasses import dataclass
from functools import partial

from chaos_lib.resp import ReplyError, encode

from ..fills import COMMANDS_AT_ONCE, Fill, Script, Strings, collection, counters, send_large
from ..loads import VALUE, Load
from ..programs import Failure
from ..rows import RATE, Figures, Options, Parser, Row, Rows, Step, add_number, torc_beside
from ..servers import Server, Valkey

KEYS = 10_000
CURSORS = 4096 << 32  # of torc; Valkey takes any
INCREMENT = Script("return redis.call('INCR', KEYS[1])")


@dataclass(frozen=True)
class Places:
    """The key places:SIZE, whose members e:@k lie within a degree north and east of 52 N, 13 E."""
    size: int

    def __call__(self, server: Server) -> None:
        chance, step = random.Random(1), 10 * COMMANDS_AT_ONCE
        with server.connect().stay() as connection:
            for first in range(0, self.size, step):
                words = [word for number in range(first, min(first + step, self.size))
                         for word in (13 + chance.random(), 52 + chance.random(), f"e:{number:014}")]
                send_large(encode("GEOADD", f"places:{self.size}", *words), connection)


@dataclass(frozen=True)
class Library:
    """Of so many functions, which do what INCREMENT does. The first is ofSIZE_0."""
    size: int

    def __call__(self, server: Server) -> None:
        lines = [f"redis.register_function('of{self.size}_{number}', function(keys) return redis.call('INCR', keys[1]) end)"
                 for number in range(self.size)]
        server.command("FUNCTION", "LOAD", "\n".join([f"#!lua name=of{self.size}", *lines]))


def copies(verb: str, source: str, depth: int, seconds: float, server: Server) -> Figures:
    """By RESTORE or COPY. The words of command_load cannot hold a payload."""
    payload = server.command("DUMP", source)
    commands = [encode("RESTORE", key, 0, payload, "REPLACE") if verb == "RESTORE" else encode("COPY", source, key, "REPLACE")
                for key in (f"{verb}:{source}:{number}" for number in range(depth))]
    commands += [encode("WAIT", 1, 0)] * bool(server.sync)
    batch, done, began = b"".join(commands), 0, time.monotonic()
    with server.connect().stay() as connection:
        while time.monotonic() < began + seconds:
            connection.send(batch)
            replies: list[object] = []
            while len(replies) < len(commands):
                replies += connection.receive()
            if errors := [reply for reply in replies if isinstance(reply, ReplyError)]:
                raise Failure(f"{verb}: {errors[0]}")
            done += depth
    return {RATE: done / (time.monotonic() - began)}


def add_options(parser: Parser) -> None:
    add_number(parser, "--elements", 100_000, "of a large collection, and keys of a large database")
    parser.set_defaults(seconds=1)


def rows(options: Options) -> Rows:
    servers, seconds, large = torc_beside(options, Valkey()), options.seconds / 3, options.elements

    def row(title: str, text: str, *steps: Step, keys: int = KEYS, connections: int = 50) -> Row:
        return Row(title, servers, Load(text, seconds, keys, connections), steps)

    for size in (100, large):  # first, while there are no other keys
        yield row(f"RANDOMKEY among {size:,} keys", "RANDOMKEY", Strings(size), connections=10)
        yield row(f"SCAN COUNT 2 among {size:,} keys", "SCAN @k COUNT 2", Strings(size), keys=CURSORS, connections=10)
    for size in (10, large):
        on_one, places, zset = partial(row, keys=size, connections=10), Places(size), collection("zset", size)
        kilometres = 160 / size**0.5  # about ten members
        yield on_one(f"GEOADD, {size:,} members", f"GEOADD places:{size} 13.@r 52.@r e:@k SYNC", places)
        yield on_one(f"ZADD, {size:,} members", f"ZADD zset:{size} 1@r e:@k SYNC", zset)
        yield on_one(f"GEOSEARCH for ten of {size:,}", f"GEOSEARCH places:{size} FROMLONLAT 13.@r 52.@r BYRADIUS {kilometres} km ASC", places)
        yield on_one(f"ZRANGEBYSCORE for ten of {size:,}", f"ZRANGEBYSCORE zset:{size} @r +inf LIMIT 0 10", zset)
    for size in (1, 100):
        yield row(f"FCALL in a library of {size}", f"FCALL of{size}_0 1 counter:@k SYNC", Library(size), counters(KEYS))
    yield row("EVALSHA", f"{INCREMENT} 1 counter:@k SYNC", INCREMENT, counters(KEYS))
    for size, connections, depth in [(10, 50, 100), (large, 1, 1)]:
        fill = collection("hash", size)
        for verb in ("DUMP", "HGETALL"):
            yield row(f"{verb} of {size:,} fields", f"{verb} hash:{size}", fill, connections=connections)
        for verb in ("RESTORE", "COPY"):
            yield Row(f"{verb} of {size:,} fields", servers, partial(copies, verb, f"hash:{size}", depth, seconds), [fill])
        for verb in ("OBJECT ENCODING", "TYPE"):
            yield row(f"{verb} of {size:,} fields", f"{verb} hash:{size}", fill)
    for size, connections in [(20, 50), (2000, 1)]:
        for verb in ("LCS", "MGET"):
            yield row(f"{verb} of two strings of {size:,} bytes", f"{verb} text{size}:@k text{size}:@k",
                      Fill(100, f"SET text{size}:@k @v", value_bytes=size), keys=100, connections=connections)
    for size, connections in [(2, 50), (30, 10)]:
        pairs = f"pair:@k {VALUE} " * size
        yield row(f"MSETEX of {size} keys", f"MSETEX {size} {pairs} EX 600 SYNC", keys=100 * KEYS, connections=connections)
        yield row(f"MSET of {size} keys", f"MSET {pairs} SYNC", keys=100 * KEYS, connections=connections)

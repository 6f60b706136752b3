"""Four commands on one collection of up to 10 million elements, beside Valkey and Kvrocks.

50 connections pick random elements of 16 bytes. RPUSH and LPOP are sent together, and count as one request. Kvrocks scans for a
rank, so above 100,000 elements its ZREVRANK gets one connection for each core: 50 would wait for minutes.
"""

import dataclasses
import os
from functools import partial

from ..fills import collection
from ..loads import Load
from ..rows import Figures, Options, Parser, Row, Rows, add_numbers, at_least, torc_beside
from ..servers import Kvrocks, Server, Valkey

COMMANDS = [
    ("ZINCRBY", 0.5, "zset", "ZINCRBY KEY 1@d e:@k SYNC"),
    ("ZREVRANK", 0.25, "zset", "ZREVRANK KEY e:@k"),
    ("HGET", 0.4, "hash", "HGET KEY e:@k"),
    ("RPUSH and LPOP", 0.8, "list", "RPUSH KEY e:@r ; LPOP KEY SYNC"),
]


def measure(load: Load, server: Server) -> Figures:
    if isinstance(server, Kvrocks) and load.text.startswith("ZREVRANK") and load.keys > 100_000:
        load = dataclasses.replace(load, connections=len(os.sched_getaffinity(0)))
    return load(server)


def add_options(parser: Parser) -> None:
    add_numbers(parser, "--sizes", "1000,100000,10000000", "elements")


def rows(options: Options) -> Rows:
    servers = torc_beside(options, Valkey(), *Kvrocks.if_installed())
    for size in options.sizes:
        for title, goal, kind, text in COMMANDS:
            load = Load(text.replace("KEY", f"{kind}:{size}"), options.seconds, size)
            yield Row(f"{title}, {size:,} elements", servers, partial(measure, load), [collection(kind, size)], at_least(goal))

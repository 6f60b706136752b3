"""A database that evicts: its hit rate beside Valkey's allkeys-lru, and its writes when it is full beside those when it is empty.

For the hit rate, a client reads among ten times as many keys as fit, by Zipf's law with the exponent 0.99, and writes each key
that it has missed. The values have 1,000 random bytes. It reads 16 times as often as keys fit, and the second half counts.
Valkey has --size-mb beyond the memory that it uses when it is empty. The writes are of new keys, from 50 connections.
"""

import functools
import itertools
import random
import re
import time

from chaos_lib.resp import PIPELINE, ReplyError

from ..loads import NEW_KEYS, Load
from ..programs import Failure, run
from ..rows import Figures, Options, Parser, Row, Rows, add_number, at_least
from ..servers import Server, Torc, Valkey

HITS = "hits in 100 reads"
VALUE_BYTES = 1000
ZIPF_EXPONENT = 0.99
EMPTY = "empty torc"


def add_options(parser: Parser) -> None:
    add_number(parser, "--size-mb", 100, "the limit of the cache")
    parser.set_defaults(seconds=10)


def set_limit(size_mb: int, server: Server) -> None:
    if isinstance(server, Torc):
        # The empty cache keeps track of its keys too, but never reaches its limit.
        run(*server.tool("database", 0, "--max-size", "1TB" if server.name == EMPTY else f"{size_mb}MB", "--evict"))
    else:
        max_bytes = info(server, "used_memory") + size_mb * 10**6
        server.command("CONFIG", "SET", "appendonly", "no", "maxmemory", max_bytes, "maxmemory-policy", "allkeys-lru")


def info(server: Server, field: str) -> int:
    found = re.search(rf"^{field}:(\d+)", server.command("INFO").decode(), re.MULTILINE)
    if not found:
        raise Failure(f"INFO has no {field}")
    return int(found[1])


def hit_rate(size_mb: int, server: Server) -> Figures:
    keys_that_fit = size_mb * 10**6 // VALUE_BYTES
    keys = range(10 * keys_that_fit)
    weights = list(itertools.accumulate((rank + 1) ** -ZIPF_EXPONENT for rank in keys))
    chance = random.Random(1)  # Each server gets the same reads.
    hits = []
    with server.connect() as connection:
        for _ in range(16 * keys_that_fit // PIPELINE):
            names = [f"page:{rank}" for rank in chance.choices(keys, cum_weights=weights, k=PIPELINE)]
            values = connection.pipeline([("GET", name) for name in names])
            missed = [name for name, value in zip(names, values, strict=True) if value is None]
            answers = connection.pipeline([("SET", name, chance.randbytes(VALUE_BYTES)) for name in missed])
            if error := next((reply for reply in values + answers if isinstance(reply, ReplyError)), None):
                raise Failure(str(error))
            hits.append(PIPELINE - len(missed))
    counted = hits[len(hits) // 2:]
    return {HITS: 100 * sum(counted) / (len(counted) * PIPELINE), "keys": server.command("DBSIZE")}


def writes(load: Load, server: Torc) -> Figures:
    if server.name == EMPTY:
        server.command("FLUSHDB")
    figures = load(server)
    # A cache that ends far above its limit would have left its evictions for later.
    return figures | {"MB at the end": server.status()["databases"][0]["bytes"] / 1e6}


def fill(load: Load, server: Torc) -> None:
    """Writes until the cache evicts, so that it has only keys of this load."""
    if server.name == EMPTY:
        return
    server.command("FLUSHDB")
    time.sleep(1)  # The members report their last evictions.
    before = info(server, "evicted_keys")
    while info(server, "evicted_keys") == before:
        load(server)


def rows(options: Options) -> Rows:
    limit = functools.partial(set_limit, options.size_mb)
    yield Row(f"hit rate of {options.size_mb} MB", [Torc(flags=options.flags), Valkey(replicas=0)],
              functools.partial(hit_rate, options.size_mb), [limit], at_least(0.9, "one Valkey"), HITS, rounds=1)
    servers = [Torc("full torc", options.flags), Torc(EMPTY, options.flags)]
    for value_bytes in (VALUE_BYTES, 100):
        text = f"SET page:@k {'0' * (value_bytes - 14)}@r"
        filling = functools.partial(fill, Load(text, 1, NEW_KEYS, depth=16))
        for depth in (1, 16):
            yield Row(f"SET of {value_bytes:,} bytes" + ", 16 in flight" * (depth > 1), servers,
                      functools.partial(writes, Load(text, options.seconds, NEW_KEYS, depth=depth)), [limit, filling],
                      at_least(0.5, EMPTY))

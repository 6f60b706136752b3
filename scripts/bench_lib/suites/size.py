"""GET and SET among more keys than the cache holds, beside Kvrocks with the same cache.

50 connections with 16 requests in flight, and values of 100 random bytes. Each daemon and Kvrocks have a cache of 24 MiB, which
holds about 100,000 keys; `-- --cache-mib N` gives them another.

--long takes hours. It gives one daemon of 1 GiB and one Kvrocks far more data than memory, as small values and as JSON that
compresses well. It also times a restart, background work, repair and expiry. It needs three times the largest size free in TMPDIR.
"""

from pathlib import Path

from ..fills import Strings
from ..large_stores import long_rows
from ..loads import NEW_KEYS, VALUE, Load
from ..rows import Options, Parser, Row, Rows, add_number, add_numbers, at_least, torc_beside
from ..servers import Kvrocks, Valkey


def add_options(parser: Parser) -> None:
    add_numbers(parser, "--keys", "100000,1200000", "the goal is for the last")
    parser.add_argument("--long", action="store_true", help="the long run, to which the next four options belong")
    add_numbers(parser, "--megabytes", "2000,20000", "of keys and values")
    add_number(parser, "--patience", 7200, "seconds to wait for repair, and for the space of expired values")
    parser.add_argument("--tables", type=Path, metavar="DIR", help="keeps the data for the next run; on the file system of TMPDIR")
    parser.add_argument("--alone", action="store_true", help="without Kvrocks, whose filling takes most of the time")


def rows(options: Options) -> Rows:
    return long_rows(options) if options.long else short_rows(options)


def short_rows(options: Options) -> Rows:
    options.flags = [word for flag in options.flags for word in (flag.split("=") if flag.startswith("--cache-mib") else [flag])]
    if "--cache-mib" not in options.flags:
        options.flags += ["--cache-mib", "24"]
    cache = options.flags[options.flags.index("--cache-mib") + 1:][:1]
    for keys in options.keys:
        servers = torc_beside(options, *Kvrocks.if_installed("--rocksdb.block_cache_size", *cache), Valkey(replicas=0))
        # Reads come first: writes move keys into the memtables, and add new ones.
        for title, text, among in [("GET", "GET value:@k", keys), ("GET of a missing key", "GET none:@k", keys),
                                   ("SET of an existing key", f"SET value:@k {VALUE}", keys),
                                   ("SET of a new key", f"SET new:@k {VALUE}", NEW_KEYS)]:
            yield Row(f"{title}, among {keys:,} keys", servers, Load(text, options.seconds, among, depth=16, allows_null="none" in text),
                      [Strings(keys)], at_least(0.5, "Kvrocks") if title == "GET" and keys == options.keys[-1] else None)

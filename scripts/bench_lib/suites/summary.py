"""The rows of the README's table, first on this disk, and then with syncs that take --sync-ms longer.

They are rows of `writes`, `large` and `queues`, whose help explains them. The syncs of etcd cannot be slowed.
"""

import dataclasses

from ..rows import Options, Parser, Rows, add_number, add_server_options
from . import large, queues, writes

BESIDE_ETCD = "transactions of 2 keys, beside etcd"
TITLES = [
    (writes, ["SET", "SET, 16 in flight", "GET", "INCR", "MULTI over two keys", "MSET of 10 keys", BESIDE_ETCD, "a limiter script"]),
    (large, ["ZINCRBY, 100,000 elements"]),
    (queues, ["list: LPUSH and BRPOP", "Sidekiq", "BullMQ, plain jobs through torc-1"]),
]


def add_options(parser: Parser) -> None:
    add_server_options(parser)
    add_number(parser, "--jobs", 8000, "of Sidekiq and BullMQ in a turn")
    parser.set_defaults(sync_ms=1, seconds=2, keys=100_000, sizes=[100_000], waiters=1)


def rows_slowed_by(sync_ms: int, options: Options) -> Rows:
    for suite, titles in TITLES:
        by_title = {row.title: row for row in suite.rows(Options(**vars(options) | {"sync_ms": sync_ms}))}
        yield from (by_title[title] for title in titles if not (sync_ms and title == BESIDE_ETCD))


def rows(options: Options) -> Rows:
    yield from rows_slowed_by(0, options)
    for row in rows_slowed_by(options.sync_ms, options):
        yield dataclasses.replace(row, title=f"{row.title}, syncs {options.sync_ms} ms slower", goal=None)

"""Lifetimes of hash fields beside HSET and HGET, in small hashes and in one large one.

Each row has 50 connections. The fields live for an hour, so none expires meanwhile.
"""

from ..fills import Fill
from ..loads import VALUE, Load
from ..rows import Options, Parser, Row, Rows, add_number, torc_beside
from ..servers import Valkey

SMALL_HASHES = 10_000


def add_options(parser: Parser) -> None:
    add_number(parser, "--elements", 100_000, "of the large hash")
    parser.set_defaults(seconds=1)


def rows(options: Options) -> Rows:
    servers = torc_beside(options, Valkey())
    for where, keys, key, field in [("small hashes", SMALL_HASHES, "small:@k", "field"),
                                    (f"a hash of {options.elements:,} fields", options.elements, "large", "field:@k")]:
        plain = Fill(keys, f"HSET plain:{key} {field} @v")
        timed = Fill(keys, f"HSETEX timed:{key} EX 3600 FIELDS 1 {field} @v")
        for title, text, fill in [
                ("HSET", f"HSET plain:{key} {field} {VALUE} SYNC", plain),
                ("HSETEX", f"HSETEX timed:{key} EX 3600 FIELDS 1 {field} {VALUE} SYNC", timed),
                ("HEXPIRE", f"HEXPIRE timed:{key} 3600 FIELDS 1 {field} SYNC", timed),
                ("HGET", f"HGET plain:{key} {field}", plain),
                ("HTTL", f"HTTL timed:{key} FIELDS 1 {field}", timed)]:
            yield Row(f"{title} in {where}", servers, Load(text, options.seconds, keys), (fill,))

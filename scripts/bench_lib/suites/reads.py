"""GET at level `one`, a single hot key, and a skewed mix with 95 % reads.

50 connections, 100-byte values, 100,000 keys. A turn is a number of requests, not of seconds.
"""

from functools import partial

from ..loads import load_bench
from ..rows import Figures, Options, Parser, Row, Rows, add_number, torc_beside
from ..servers import Server, Torc, Valkey


def add_options(parser: Parser) -> None:
    add_number(parser, "--requests", 100_000, "of a turn; four times as many with 16 in flight")


def rows(options: Options) -> Rows:
    def measure(words: str, depth: int, server: Server) -> Figures:
        return load_bench(words if isinstance(server, Torc) else words.replace("get-one", "get"), depth, options.requests, server)

    servers = torc_beside(options, Valkey(), Valkey(replicas=0))
    fill = partial(measure, "set", 16)
    for title, words in [("GET at `one`", "get-one"), ("SET of a single key", "set,hot"), ("GET of a single key", "get,hot"),
                         ("95 % GET, skewed", "mix,skewed")]:
        yield Row(title, servers, partial(measure, words, 1), [fill])
        yield Row(f"{title}, 16 in flight", servers, partial(measure, words, 16), [fill])

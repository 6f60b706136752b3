"""Whether purging keeps up with new keys that expire, for a quarter of an hour.

48 connections write new keys of 200 bytes with EX 2, as fast as three daemons take them (scripts/lib/cache-load). The figures are
the highest of one daemon in each quarter of --seconds, but at least of 20 s.
"""

import functools
import json

from ..programs import PATIENCE_SECONDS, ROOT, run
from ..rows import Figures, Options, Parser, Row, Rows, at_most
from ..servers import Torc

BACKLOG = "records not purged, in seconds of writes"


def add_options(parser: Parser) -> None:
    parser.set_defaults(seconds=900)


def rows(options: Options) -> Rows:
    @functools.cache
    def quarters(torc: Torc) -> dict[str, list[float]]:
        output = run(ROOT / "scripts/lib/cache-load", torc.daemons[0].data, torc.port, max(options.seconds, 20),
                     seconds=options.seconds + PATIENCE_SECONDS)
        return dict(json.loads(output))

    def measure(quarter: int, torc: Torc) -> Figures:
        of = quarters(torc)
        return {BACKLOG: of["keys_s"][quarter], "writes per second": of["rates"][quarter], "data directory, MB": of["bytes"][quarter] / 1e6,
                "seconds that writes were paused": of["paused_s"][quarter]}

    torc = [Torc(flags=options.flags)]
    for quarter in range(4):
        yield Row(f"quarter {quarter + 1}", torc, functools.partial(measure, quarter), goal=at_most(180), unit=BACKLOG, rounds=1)

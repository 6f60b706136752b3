"""How a daemon gets the writes that it has missed, and how expired values give back their space.

One daemon is killed, the others take writes of 100 bytes, and it starts again. The time is from its start until all copies are
found equal; no key is read. Then values of 100 kB are written with EX 2, and the data directories are measured at once and after
--seconds.
"""

import contextlib
import itertools
import time

from ..fills import Fill, Strings, pipe
from ..programs import wait_until
from ..rows import Figures, Options, Parser, Row, Rows, add_number
from ..servers import Torc
from .migration import METRICS_SECONDS


def await_equal(torc: Torc) -> float:
    return wait_until(lambda: torc.cluster.is_settled() and torc.cluster.is_compared(), "all copies are equal")


def megabytes(torc: Torc) -> float:
    total = 0
    for path in torc.folder.glob("n*/data/*"):
        with contextlib.suppress(FileNotFoundError):  # tables come and go
            total += path.stat().st_size
    return total / 1e6


def add_options(parser: Parser) -> None:
    add_number(parser, "--writes", 100_000, "that a daemon misses")
    add_number(parser, "--values", 3000, "that expire")
    parser.set_defaults(seconds=60)


def rows(options: Options) -> Rows:
    victims = itertools.cycle([1, 2, 0])

    def catch_up(torc: Torc) -> Figures:
        others = torc.daemons
        victim = others.pop(next(victims))
        victim.kill()
        pipe([Strings(options.writes).sets.file()], [others[0].address[1]])
        # The metrics of the victim begin at 0 again.
        sent, compared = torc.metric("healed_records_total", others), torc.metric("compared_bytes_total", others)
        began = time.monotonic()
        victim.start()
        seconds = await_equal(torc) - began
        time.sleep(METRICS_SECONDS)
        return {"seconds": seconds, "records sent": torc.metric("healed_records_total") - sent,
                "MB read to compare": (torc.metric("compared_bytes_total") - compared) / 1e6}

    def expire(torc: Torc) -> Figures:
        Fill(options.values, "SET short:@k @v EX 2", value_bytes=100_000)(torc)
        full = megabytes(torc)
        time.sleep(options.seconds)
        return {"MB at once": full, f"MB after {options.seconds} s": megabytes(torc)}

    torc = [Torc(flags=options.flags)]
    yield Row(f"a daemon gets {options.writes:,} missed writes", torc, catch_up, [await_equal], unit="seconds")
    yield Row(f"three data directories after {options.values / 10:g} MB that expire", torc, expire, unit="MB at once", rounds=1)

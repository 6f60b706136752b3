"""How a cluster copes with one huge partition, and what the clients of other keys notice of it.

Three daemons with the policy grouped hold --keys values of 16 bytes under one hash tag, and a hundredth as many ordinary keys. In each
row one client sets and gets an ordinary key every 10 ms, through a daemon that is not killed.
"""

import contextlib
import itertools
import statistics
import threading
import time
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from chaos_lib.resp import ReplyError

from ..fills import Fill, Strings
from ..loads import Load
from ..programs import PATIENCE_SECONDS, Failure, run, say, wait_until
from ..rows import ERRORS, Figures, Options, Parser, Row, Rows, add_number, at_most
from ..servers import Torc
from .migration import METRICS_SECONDS

TAG = "{huge}"
PURGE_AGE_SECONDS = 32  # as in the daemon, with a step of its fence
MEASURE_SECONDS = 11  # a daemon measures its partitions so often
LOST_WRITES = 10


def poll(condition: Callable[[], object], what: str) -> None:
    """Once a second, since a status is work for the daemons."""
    def holds() -> object:
        time.sleep(1)
        return condition()

    wait_until(holds, what)


@contextlib.contextmanager
def bystander(torc: Torc, index: int, figures: Figures) -> Iterator[None]:
    """Adds the seconds of the block to `figures`, and the latencies at one daemon meanwhile."""
    times: dict[str, list[float]] = {"SET": [], "GET": []}
    errors, ends = [], threading.Event()

    def ask(connection: Any) -> None:
        for number in itertools.count():
            for words in (("SET", f"other:{number % 1000}", "v"), ("GET", f"other:{number % 1000}")):
                asked = time.monotonic()
                if isinstance(reply := connection.command(*words), ReplyError):
                    errors.append(reply)
                times[words[0]].append(1000 * (time.monotonic() - asked))
            if ends.wait(0.01) and number > 0:
                return

    with torc.connect(index) as connection:
        asker = threading.Thread(target=ask, args=[connection])
        began = time.monotonic()
        asker.start()
        try:
            yield
        finally:
            ends.set()
            asker.join()
    figures["seconds"] = time.monotonic() - began
    for command, each in times.items():
        figures |= {f"{command} p50 ms": statistics.median(each), f"{command} p99 ms": statistics.quantiles(each, n=100, method="inclusive")[-1]}
    figures |= {"longest ms": max(times["SET"] + times["GET"]), ERRORS: len(errors)}


def await_compared(torc: Torc) -> None:
    poll(lambda: torc.cluster.is_settled() and torc.cluster.is_compared(), "all copies are equal")


def await_measured(torc: Torc) -> None:
    time.sleep(MEASURE_SECONDS)
    say(run(*torc.tool("status")))


def at_rest(seconds: int, torc: Torc) -> Figures:
    figures: Figures = {}
    with bystander(torc, 0, figures):
        time.sleep(seconds)
    return figures


def count_and_scan(keys: int, torc: Torc) -> Figures:
    figures: Figures = {}
    with bystander(torc, 0, figures):
        began = time.monotonic()
        figures["DBSIZE off by %"] = abs(100 * torc.command("DBSIZE") / (keys + keys // 100) - 100)
        figures["DBSIZE ms"] = 1000 * (time.monotonic() - began)
        found, cursor = set(), b""
        while cursor != b"0":
            cursor, names = torc.command("SCAN", cursor or 0, "MATCH", f"{TAG}:*000", "COUNT", 10_000)
            found.update(names)
    if len(found) != (keys + 999) // 1000:
        raise Failure(f"SCAN has found {len(found)} keys that end in 000")
    return figures


def mend(torc: Torc) -> Figures:
    """The coordinator of some writes is killed before it has stored the hints for an owner that is down."""
    coordinator, witness, victim = torc.daemons
    victim.kill()
    with torc.connect(0) as connection:
        connection.pipeline([("SET", f"{TAG}:lost:{number}", "v") for number in range(LOST_WRITES)])
    coordinator.kill()
    coordinator.start()
    poll(lambda: torc.status().get("serves_all"), "the coordinator serves again")
    if torc.status()["hints"]["count"] > 0:
        raise Failure("hints were stored in time, so no comparison is needed")
    victim.start()
    figures: Figures = {}
    sent = torc.metric("healed_records_total", [coordinator, witness])
    with bystander(torc, 1, figures):
        await_compared(torc)
    time.sleep(METRICS_SECONDS)
    return figures | {"records sent": torc.metric("healed_records_total") - sent,
                      "MB read by that owner": torc.metric("compared_bytes_total", [victim]) / 1e6}


def purge(keys: int, torc: Torc) -> Figures:
    """From the moment at which the garbage is old enough, while other keys of the tag are overwritten."""
    each = keys // 100
    Fill(2 * each, f"SET {TAG}:gone:@k v EX 1")(torc)
    Fill(each, f"SET {TAG}:gone:@k v")(torc)
    Fill(each, f"DEL {TAG}:gone:@k")(torc)
    time.sleep(PURGE_AGE_SECONDS)
    figures: Figures = {}
    with Load(f"SET {TAG}:@k 00@r", PATIENCE_SECONDS, keys, connections=4).started(torc), bystander(torc, 0, figures):
        torc.command("TORC.REPAIR")
        poll(lambda: torc.metric("purged_records_total") >= 3 * 2 * each, "the garbage is purged")
    return figures


def join(torc: Torc) -> Figures:
    """The newcomer is killed after a third of the copy, and its source after two thirds. That one stays down."""
    owners = torc.daemons
    newcomer = torc.cluster.add(4)
    newcomer.start("--join", owners[0].peer, "--weight", "10")  # so it gets every partition
    poll(lambda: torc.status().get("transition"), "the data moves")
    size = torc.status()["transition"]["bytes_total"]

    def served(daemons: list[Any]) -> float:
        return torc.metric("served_bytes_total", daemons)

    poll(lambda: served(owners) > size / 3, "a third has moved")
    source = max(owners, key=lambda owner: served([owner]))
    others = [owner for owner in owners if owner is not source]
    figures: Figures = {}
    with bystander(torc, owners.index(others[0]), figures):
        newcomer.kill()
        newcomer.start()
        poll(lambda: served(owners) > size * 2 / 3, "two thirds have moved")
        sent = served([source])
        source.kill()
        poll(lambda: (torc.cluster.status(others[0]) or {}).get("transition", True) is None, "the data has moved")
    return figures | {"MB of one copy, as estimated": size / 1e6, "MB sent": (sent + served(others)) / 1e6}


def add_options(parser: Parser) -> None:
    add_number(parser, "--keys", 5_000_000, "under the tag")
    parser.set_defaults(seconds=10)


def rows(options: Options) -> Rows:
    torc = [Torc(flags=["--policy", "grouped", *options.flags])]
    steps = [Fill(options.keys, f"SET {TAG}:@k @v", value_bytes=16), Strings(options.keys // 100), await_measured, await_compared]
    row = partial(Row, servers=torc, steps=steps, unit="seconds", rounds=1)
    yield row("at rest", measure=partial(at_rest, options.seconds))
    yield row("DBSIZE, and a SCAN of all keys", measure=partial(count_and_scan, options.keys), goal=at_most(5), unit="DBSIZE off by %")
    yield row(f"a comparison mends {LOST_WRITES} lost writes", measure=mend)
    yield row("a purge during overwrites", measure=partial(purge, options.keys))
    yield row("at rest again", measure=partial(at_rest, options.seconds))
    yield row("a join with two kills", measure=join)

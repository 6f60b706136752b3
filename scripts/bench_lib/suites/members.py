"""Clusters of 10, 25 and 50 daemons: the time to form and to heal, and what an idle daemon costs.

All daemons start at once, get keys of 1000 random bytes, and are left alone for --seconds; the idle figures are medians of the
daemons. Then one is killed. It is detected when every other member calls it dead, and healed when it is out and no copy is missing,
which includes an out-after of 1 s. Last, a member without data joins.

With --failures N only detection is measured, by the daemons' logs: N times a daemon is killed, and N times one is stopped by
SIGSTOP, which is as silent as a lost machine. An error there is a healthy member that was called dead.
"""

import datetime
import itertools
import os
import statistics
import time
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from chaos_lib.resp import Connection

from ..fills import Fill
from ..programs import cpu_percents, wait_until
from ..rows import ERRORS, Figures, Options, Parser, Row, Rows, add_number, at_most, positive
from ..servers import Torc


def info(daemon: Any) -> set[str]:
    """Of this daemon alone: a status would ask all members, and disturb what is measured."""
    try:
        with Connection(daemon.address, 5) as connection:
            text = connection.command("INFO", "cluster")
    except OSError:
        return set()
    return set(text.decode().splitlines()) if isinstance(text, bytes) else set()


def all_say(daemons: list[Any], **fields: int) -> Callable[[], bool]:
    """Whether each of them has by now shown these values in its INFO."""
    left, lines = list(daemons), {f"torc_{name}:{value}" for name, value in fields.items()}

    def holds() -> bool:
        while left and lines <= info(left[-1]):
            left.pop()
        return not left

    return holds


class Crowd(Torc):
    """Notes how long it takes to form."""

    def __init__(self, options: Options, size: int) -> None:
        super().__init__(flags=options.flags, size=size)
        self._has_key = options.cluster_key
        self._launched = self.form_seconds = 0.0

    def launch(self) -> None:
        if self._has_key:
            (self.folder / "cluster.key").write_text(os.urandom(32).hex())
            self.flags = [*self.flags, "--cluster-key", str(self.folder / "cluster.key")]
        self._launched = time.monotonic()
        super().launch()
        self._have_joined = all_say(self.daemons, members_alive=self.size)

    def is_ready(self) -> bool:
        is_formed = self._have_joined() and bool(self.status().get("settled"))
        self.form_seconds = time.monotonic() - self._launched
        return is_formed

    @property
    def ports(self) -> list[int]:
        return [self.port]


def deaths(daemon: Any) -> list[float]:
    """When its log has called a member dead."""
    lines = (daemon.folder / "torcd.log").read_text().splitlines()
    return [datetime.datetime.fromisoformat(" ".join(line.split()[:2])).timestamp() for line in lines if line.endswith(" is dead")]


def detection(is_silent: bool, trials: Iterator[int], crowd: Crowd) -> Figures:
    daemons = crowd.daemons
    victim = daemons[-1 - next(trials) % crowd.size]
    others = [each for each in daemons if each is not victim]
    deaths_before, failed = sum(len(deaths(each)) for each in daemons), time.time()
    (victim.pause if is_silent else victim.kill)()
    time.sleep(1)  # asking the daemons would delay them
    wait_until(all_say(others, members_dead=1), "the failure is detected", 60)
    detected = max(deaths(each)[-1] for each in others)
    (victim.resume if is_silent else victim.start)()
    wait_until(all_say(daemons, members_alive=crowd.size), "the member is back", 60)
    time.sleep(2)
    return {"seconds": detected - failed, ERRORS: sum(len(deaths(each)) for each in daemons) - deaths_before - len(others)}


def life(seconds: int, crowd: Crowd) -> Figures:
    *survivors, victim = daemons = crowd.daemons
    crowd.command("TORC.AUTOPILOT", "OUT-AFTER", "1s")
    wait_until(lambda: crowd.status().get("to_compare") == 0, "the copies are compared")
    time.sleep(seconds)  # the first pass compares what was just written
    figures = {"form, s": crowd.form_seconds, "idle CPU, % of a core": statistics.median(cpu_percents(crowd.pids, seconds)),
               "memory, MB": statistics.median(each.usage()[0] for each in daemons)}

    victim.kill()
    killed = time.monotonic()
    figures["detect, s"] = wait_until(all_say(survivors, members_alive=len(survivors), members_suspect=0), "it is detected") - killed
    wait_until(all_say(survivors, members_out=1, members_dead=0), "the member is out")
    figures["heal, s"] = wait_until(lambda: crowd.status().get("copies_missing") == 0, "no copy is missing") - killed

    dataless = crowd.cluster.add(crowd.size + 1)
    dataless.start("--join", survivors[0].peer, "--weight", "0")
    wait_until(all_say([dataless], members_alive=crowd.size), "the member without data has joined")
    time.sleep(seconds)
    return figures | {"without data, MB": dataless.usage()[0]}


def add_options(parser: Parser) -> None:
    parser.add_argument("--members", type=int, choices=range(4, 100), nargs="+", default=[10, 25, 50], metavar="N", help="(10 25 50)")
    add_number(parser, "--keys", 20_000, "in the cluster")
    parser.add_argument("--failures", type=positive, metavar="N", help="measure only detection, N times")
    parser.add_argument("--cluster-key", action="store_true", help="the daemons encrypt their traffic")
    parser.set_defaults(seconds=20)


def rows(options: Options) -> Rows:
    def idle(_: Crowd) -> None:
        time.sleep(options.seconds)

    for size in options.members:
        crowd, trials = [Crowd(options, size)], itertools.count()
        if options.failures:
            for title, is_silent, goal in [("a kill -9", False, at_most(1)), ("silence", True, None)]:
                yield Row(f"{size} members detect {title}", crowd, partial(detection, is_silent, trials), [idle], goal, "seconds",
                          options.failures)
        else:
            yield Row(f"{size} members", crowd, partial(life, options.seconds), [Fill(options.keys, "SET key:@k @v", value_bytes=1000)],
                      unit="form, s", rounds=1)

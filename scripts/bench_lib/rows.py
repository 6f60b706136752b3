"""What a suite is made of: rows, their goals, and the usual servers."""

import argparse
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, TypeAlias

from .servers import PORTS_APART, Server, Torc

Options: TypeAlias = argparse.Namespace
Parser: TypeAlias = argparse.ArgumentParser
Figures = dict[str, float]  # by the heading of their column
Step = Callable[[Any], object]  # prepares a server

ALSO = "other torcd"
RATE = "per second"
ERRORS = "errors"  # the only figure of which the rounds are summed


@dataclass(frozen=True)
class Goal:
    """A bound on the ratio to the server `beside`, or without one on the figure itself."""
    bound: float
    beside: str = ""
    is_ceiling: bool = False

    def is_met(self, figure: float) -> bool:
        return figure <= self.bound if self.is_ceiling else figure >= self.bound


def at_least(bound: float, beside: str = "Valkey") -> Goal:
    return Goal(bound, beside)


def at_most(bound: float, beside: str = "") -> Goal:
    return Goal(bound, beside, is_ceiling=True)


@dataclass(frozen=True)
class Row:
    title: str
    servers: Sequence[Server]  # the first is compared with the others
    measure: Callable[[Any], Figures]  # one turn of one server
    steps: Sequence[Step] = ()  # each is done once for a server, before the first row that names it
    goal: Goal | None = None
    unit: str = RATE  # the figure that is compared
    rounds: int = 0  # if not --rounds


Rows = Iterator[Row]


def add_server_options(parser: Parser) -> None:
    """Those that `torc_beside` reads. A suite that imports it has them."""
    parser.add_argument("--daemons", type=positive, choices=range(3, PORTS_APART + 1), default=3, metavar="N",
                        help=f"of torc, from 3 to {PORTS_APART} (%(default)s)")
    parser.add_argument("--sync-ms", type=positive, default=0, metavar="N", help="each sync of each server takes so much longer")


def slowed(options: Options, *servers: Server) -> list[Server]:
    for server in servers:
        server.sync_ms = options.sync_ms
    return list(servers)


def torc_beside(options: Options, *others: Server) -> list[Server]:
    also = [Torc(ALSO, options.flags, options.daemons, options.also)] if options.also else []
    return slowed(options, Torc(flags=options.flags, size=options.daemons), *others, *also)


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"must be a number above 0, not '{text}'")
    return int(text)


def add_number(parser: Parser, flag: str, default: int, words: str) -> None:
    parser.add_argument(flag, type=positive, default=default, metavar="N", help=f"{words} ({default})")


def add_numbers(parser: Parser, flag: str, default: str, words: str) -> None:
    parser.add_argument(flag, type=lambda text: sorted(map(positive, text.split(","))), default=default, metavar="N,...",
                        help=f"{words} ({default})")

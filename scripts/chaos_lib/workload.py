"""Workload: what the workloads of workloads.py share. Their clients are threads that wait for each reply."""

import random
import threading
import time
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from typing import Any, NamedTuple

from . import redirects
from .history import OK, REFUSED, UNKNOWN
from .resp import Connection, ReplyError

MS = 1_000_000
SECOND = 1000 * MS
PATIENCE_SECONDS = 2  # then the outcome is unknown, and the client asks another daemon
AVOID_SECONDS = 5     # and the silent one no more for so long
CALLS_PER_CONNECTION = 50
INSIST_SECONDS = 30
NOTHING_HAPPENED = ("LOADING", "UNAVAILABLE", "EXECABORT", "NOSCRIPT")

Command = Sequence[str]
Targets = Mapping[int, tuple[str, int]]


class Call(NamedTuple):
    """Times are nanoseconds since the load began. `reply` is that of the last command, or the text of an error."""

    start: int
    end: int
    node: int
    outcome: int
    reply: Any

    def __str__(self) -> str:
        return f"{self.start / SECOND:.3f} s to {self.end / SECOND:.3f} s through n{self.node}"


class Violation(NamedTuple):
    kind: str
    words: str


class Session:
    """The connection of one client, to any daemon. `targets` may be replaced by another thread. A session that
    `is_routed` uses the cluster ports, and obeys MOVED."""

    def __init__(self, began: int, draw: random.Random, is_routed: bool = False) -> None:
        self.targets: Targets = {}
        self.draw = draw
        self.failures: list[Call] = []
        self.redirects: Counter[str] = Counter()
        self._is_routed = is_routed
        self._began = began
        self._closer = ExitStack()
        self._connection: Connection | None = None
        self._node = 0
        self._calls = 0
        self._avoided: dict[int, float] = {}  # until when

    def call(self, *commands: Command, same_connection: bool = False, answers: tuple[str, ...] = (),
             all_replies: bool = False) -> Call:
        """Sends the commands at once. With `same_connection` they follow the last call, as EXEC must follow WATCH.
        An error that begins with one of `answers` is a reply like any other. With `all_replies` the reply is the list of all."""
        if not same_connection and (self._calls >= CALLS_PER_CONNECTION or self._node not in self.targets):
            self.close()
        if not same_connection and self._connection is None:
            self._dial()
        for _ in range(redirects.HOPS_MAX + 1):
            start = self._now()
            if self._connection is None:
                return Call(start, start, 0, REFUSED, "no connection")
            self._calls += 1
            try:
                replies = self._connection.pipeline(commands)
            except TimeoutError:
                self._avoided[self._node] = time.monotonic() + AVOID_SECONDS
                return self._fail(start, UNKNOWN, "silent")
            except OSError:
                return self._fail(start, UNKNOWN, "closed")
            if not redirects.has_only_moved(commands, replies):
                break
            # Like ioredis, it sends a transaction again without its WATCH, so a daemon must never ask for that.
            self.redirects[redirects.MOVED] += 1
            self.close()
            self._connect(redirects.named_daemon(replies[-1], self.targets))
        else:
            self.redirects[redirects.LOOPS] += 1
            return self._fail(start, REFUSED, str(replies[-1]))
        last = replies[-1]
        if isinstance(last, ReplyError) and not str(last).startswith(answers):
            return self._fail(start, REFUSED if last.word in NOTHING_HAPPENED else UNKNOWN, str(last))
        for each in [*replies, *(last if isinstance(last, list) else [])]:
            if isinstance(each, ReplyError) and not str(each).startswith(answers):
                return self._fail(start, UNKNOWN, str(each))
        self.redirects[redirects.SERVED] += self._is_routed
        return Call(start, self._now(), self._node, OK, replies if all_replies else last)

    def close(self) -> None:
        self._closer.close()
        self._connection = None

    def _fail(self, start: int, outcome: int, words: str) -> Call:
        """The connection may be left watching or queueing, so it is not used again."""
        self.close()
        self.failures.append(Call(start, self._now(), self._node, outcome, words))
        return self.failures[-1]

    def _dial(self) -> None:
        targets = self.targets
        if not targets:
            return
        answering = [each for each in targets if self._avoided.get(each, 0) < time.monotonic()]
        self._connect(self.draw.choice(sorted(answering or targets)))

    def _connect(self, node: int) -> None:
        self._node, self._calls = node, 0
        if (address := self.targets.get(node)) is None:
            return
        if self._is_routed:
            address = redirects.cluster_address(address)
        try:
            self._connection = self._closer.enter_context(Connection(address, PATIENCE_SECONDS))
        except OSError:
            self._avoided[self._node] = time.monotonic() + 1

    def _now(self) -> int:
        return time.monotonic_ns() - self._began


def insist(attempt: Callable[[], Call]) -> Call:
    """For the reads after the last fault: repeats the call until it is answered, or time is up."""
    deadline = time.monotonic() + INSIST_SECONDS
    while (call := attempt()).outcome != OK and time.monotonic() < deadline:
        time.sleep(0.1)
    return call


class Workload(ABC):
    """All clients of a workload share one instance, and append to its `history`."""

    NAME: str
    CLIENTS: int
    SCRIPTS: tuple[str, ...]
    MUST_SUCCEED: tuple[str, ...]  # the words of `successes`; a run without one of them has shown nothing

    def __init__(self) -> None:
        self.history: list[Any] = []
        self.digests: dict[str, str] = {}  # by script, as SCRIPT LOAD has answered
        self.stopping = threading.Event()

    def evalsha(self, script: str, keys: Sequence[str], *arguments: object) -> Command:
        return ("EVALSHA", self.digests[script], str(len(keys)), *keys, *map(str, arguments))

    @abstractmethod
    def step(self, session: Session) -> None:
        """One turn of one client."""

    @abstractmethod
    def successes(self) -> Counter[str]:
        """How often each thing has been done."""

    @abstractmethod
    def conclude(self, session: Session) -> Iterator[Violation]:
        """Checks the history. The clients have ended, and the cluster is whole."""

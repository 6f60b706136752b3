"""Limiter: a sliding window in a sorted set. A script admits a request if fewer than LIMIT were admitted in the window."""

import itertools
import time
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from .checker import EXPIRY_SLACK
from .history import OK
from .workload import MS, Call, Session, Violation, Workload

EXCEEDED = "exceeded"
MISTIMED = "mistimed"
PROMISES = {
    EXCEEDED: "a limiter admits no more than its limit in any window",
    MISTIMED: "TIME in a script is the cluster's time",
}

LIMITERS = 2
LIMIT = 5
WINDOW_MS = 1000
# TIME is the earliest time of an interval that may be so wide (docs/CONSISTENCY.md, "Clocks").
INTERVAL_MS_MAX = 10_000

# ARGV: the window, the limit, a name for the request. Answers 1 or 0, the time that counts, and TIME. The next daemon
# may know a slightly earlier time, so the window never moves back behind its newest entry.
ADMIT = """
local time = redis.call('TIME')
local clock = time[1] * 1000 + math.floor(time[2] / 1000)
local newest = redis.call('ZRANGE', KEYS[1], -1, -1, 'WITHSCORES')[2]
local now = math.max(clock, tonumber(newest or 0))
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now - ARGV[1])
if redis.call('ZCARD', KEYS[1]) >= tonumber(ARGV[2]) then return {0, now, clock} end
redis.call('ZADD', KEYS[1], now, ARGV[3])
return {1, now, clock}
"""


class Request(NamedTuple):
    """One that was answered. Those without an answer can only take room from others."""

    limiter: int
    is_admitted: bool
    at_ms: int        # by the script
    clock_ms: int     # TIME
    sent_ms: int      # by the wall clock of the client, which no fault moves
    answered_ms: int
    call: Call


class Limiter(Workload):
    NAME = "limiter"
    CLIENTS = 2
    SCRIPTS = (ADMIT,)
    MUST_SUCCEED = ("admitted",)

    def __init__(self) -> None:
        super().__init__()
        self._names = itertools.count(1)

    def step(self, session: Session) -> None:
        limiter, sent_ms = session.draw.randrange(LIMITERS), time.time_ns() // MS
        call = session.call(self.evalsha(ADMIT, [f"limiter:{limiter}"], WINDOW_MS, LIMIT, next(self._names)))
        if call.outcome == OK:
            admitted, at_ms, clock_ms = call.reply
            self.history.append(Request(limiter, admitted == 1, at_ms, clock_ms, sent_ms, time.time_ns() // MS, call))

    def successes(self) -> Counter[str]:
        return Counter("admitted" if each.is_admitted else "turned away" for each in self.history)

    def conclude(self, session: Session) -> Iterator[Violation]:
        return check(self.history)


def check(requests: Iterable[Request]) -> Iterator[Violation]:
    admitted = defaultdict(list)
    slack_ms = EXPIRY_SLACK // MS
    for each in sorted(requests, key=lambda each: each.at_ms):
        if not each.sent_ms - INTERVAL_MS_MAX - slack_ms <= each.clock_ms <= each.answered_ms + slack_ms:
            yield Violation(MISTIMED, f"limiter:{each.limiter}: TIME was off by {each.clock_ms - each.sent_ms:+} ms, {each.call}")
        if each.is_admitted:
            admitted[each.limiter].append(each)
    for limiter, mine in sorted(admitted.items()):
        for first, last in zip(mine, mine[LIMIT:], strict=False):
            if last.at_ms - first.at_ms < WINDOW_MS:
                yield Violation(EXCEEDED, f"limiter:{limiter}: {LIMIT + 1} were admitted within {last.at_ms - first.at_ms} ms: "
                                          f"the first {first.call}, the last {last.call}")

"""ScriptLock: locks that scripts acquire, extend and release. Each grant takes a fencing number from a hash."""

import itertools
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from .checker import EXPIRY_SLACK
from .history import OK, REFUSED, UNKNOWN
from .workload import MS, Call, Session, Violation, Workload

HELD = "script-held"
PROMISES = {HELD: "a lock made of scripts has one holder, and its fencing numbers rise"}

LOCKS = 3
LEASE_MS = 4000
ABANDONED = 0.01  # of the grants: they expire

# KEYS: the lock, the hash. ARGV: the token, the lease. Each answers 0 if the lock is another's.
ACQUIRE = """
if not redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then return 0 end
return redis.call('HINCRBY', KEYS[2], 'fence', 1)
"""
EXTEND = """
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
return redis.call('PEXPIRE', KEYS[1], ARGV[2])
"""
RELEASE = """
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
return redis.call('DEL', KEYS[1])
"""
SCRIPT_OF = {"acquired": ACQUIRE, "extended": EXTEND, "released": RELEASE}


class Attempt(NamedTuple):
    lock: int
    token: int
    action: str  # a key of SCRIPT_OF
    call: Call

    @property
    def has_succeeded(self) -> bool:
        return self.call.outcome == OK and bool(self.call.reply)

    def __str__(self) -> str:
        return f"token {self.token} {'' if self.has_succeeded else 'not '}{self.action} {self.call}"


class ScriptLock(Workload):
    NAME = "lock"
    CLIENTS = 3
    SCRIPTS = (ACQUIRE, EXTEND, RELEASE)
    MUST_SUCCEED = tuple(SCRIPT_OF)

    def __init__(self) -> None:
        super().__init__()
        self._tokens = itertools.count(1)

    def step(self, session: Session) -> None:
        lock, token = session.draw.randrange(LOCKS), next(self._tokens)

        def attempt(action: str) -> Attempt:
            keys = [f"lock:{lock}", f"fence:{lock}"][:2 if action == "acquired" else 1]
            done = Attempt(lock, token, action, session.call(self.evalsha(SCRIPT_OF[action], keys, token, LEASE_MS)))
            self.history.append(done)
            return done

        if not attempt("acquired").has_succeeded:
            return
        for _ in range(session.draw.randrange(3)):
            self.stopping.wait(session.draw.uniform(0, 0.1))
            attempt("extended")
        if session.draw.random() >= ABANDONED:
            attempt("released")

    def successes(self) -> Counter[str]:
        return Counter(each.action for each in self.history if each.has_succeeded)

    def conclude(self, session: Session) -> Iterator[Violation]:
        return check(self.history)


def check(attempts: Iterable[Attempt]) -> Iterator[Violation]:
    by_lock = defaultdict(list)
    for each in sorted(attempts, key=lambda each: each.call.start):
        if each.call.outcome != REFUSED:
            by_lock[each.lock].append(each)
    for lock, mine in sorted(by_lock.items()):
        for words in _check_lock(mine):
            yield Violation(HELD, f"lock:{lock}: {words}")


def _check_lock(attempts: list[Attempt]) -> Iterator[str]:
    """The fencing numbers tell the order of the grants: none may end while an earlier one must still hold."""
    by_token = defaultdict(list)
    for each in attempts:
        by_token[each.token].append(each)
    possible = [each for each in attempts if each.action == "acquired" and (each.has_succeeded or each.call.outcome == UNKNOWN)]
    starts = [each.call.start for each in possible]
    previous, holder, held_until = None, None, 0
    for grant in sorted((each for each in possible if each.has_succeeded), key=lambda each: int(each.call.reply)):
        fence = grant.call.reply
        if previous and previous.call.reply == fence:
            yield f"two grants have the fencing number {fence}: {previous}; {grant}"
        elif grant.call.end < held_until:
            yield f"two hold the lock, or its fencing number went back: {holder}; then number {fence}, {grant}"
        elif fence > bisect_right(starts, grant.call.end):
            yield f"the fencing number {fence} is above the number of grants: {grant}"
        until = 0  # the token holds the lock at least so long
        for each in by_token[grant.token]:
            if each.call.outcome == OK and not each.has_succeeded and each.call.end < until:
                yield f"the lock was lost: {grant}; {each}"
            if each.action == "released":
                until = each.call.start if each.has_succeeded else min(until, each.call.start)
            elif each.has_succeeded:
                until = each.call.start + LEASE_MS * MS - EXPIRY_SLACK
        previous = grant
        if until > held_until:
            holder, held_until = grant, until

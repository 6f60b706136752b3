"""Medley: all kinds of commands meet on a few keys, and must be answered as one Redis would answer them.

The clients begin each turn together and on the same key, since races are rare otherwise. Keys are replaced as they age, so
that first writes race too. All are read once more at the end.
"""

import itertools
import random
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial

from .history import OK, UNKNOWN
from .linearizability import Operation, contradiction
from .redis_model import SCRIPT, TERM_MS, WRONGTYPE, Reply, Words
from .resp import ReplyError
from .workload import Call, Command, Session, Violation, Workload, insist

NOT_LINEAR = "not-linear"
PROMISES = {NOT_LINEAR: "commands of all kinds on one key are answered as by one Redis"}

# Commands that can spoil each other's work, with those that would show it.
THEMES = (
    ("SET {new}", "SET {new} PX {ms}", "DEL", "GET"),
    ("SET {new}", "SET {new} KEEPTTL", "EXPIRE {seconds}", "EXPIRE {seconds} NX", "EXPIRE {seconds} XX", "PERSIST", "PTTL"),
    ("SET {new} NX", "SET {new} NX PX {ms}", "SET {new} XX", "SET {new} GET", "SET {new} IFEQ {old}", "DELIFEQ {old}", "GETDEL"),
    ("SET {new}", "INCR", "APPEND {new}", "SCRIPT {new} {ms}", "GET"),
    ("HSET {field} {new}", "HGET {field}", "HDEL {field}", "RPUSH {new}", "LPOP", "LRANGE 0 -1", "DEL"),
)
FIELDS = ("a", "b")
READ_ALL: tuple[Words, ...] = (("GET",), ("PTTL",), ("LRANGE", "0", "-1"), *(("HGET", each) for each in FIELDS))
ERRORS_OF_REDIS = (WRONGTYPE, "ERR value is not an integer")

TURN_SECONDS = 0.2
CALLS_PER_TURN = 8
# For each key in use: after how many calls it is replaced, and how many themes it gets. Only with few do the same commands
# meet often.
PLACES = ((32, 1), (32, 1), (32, 2), (200, 3), (4000, len(THEMES)))
UNANSWERED_MAX = 3  # then a key is replaced, since each multiplies the work of the checker
MULTI_SHARE = 0.1   # of the calls on a key with several themes


@dataclass
class Key:
    name: str
    themes: Sequence[Sequence[str]]
    calls: int = 0
    unanswered: int = 0
    values: int = 0

    def choose(self, draw: random.Random) -> tuple[Words, ...]:
        """One command, or those of a MULTI."""
        self.calls += 1
        is_multi = len(self.themes) > 1 and draw.random() < MULTI_SHARE
        count = draw.choice((2, 3)) if is_multi else 1
        return tuple(self._fill(draw.choice(draw.choice(self.themes)), draw) for _ in range(count))

    def _fill(self, line: str, draw: random.Random) -> Words:
        """Values are numbers, for INCR, and so far apart that it does not make one of another."""
        old, ms = self.values * 1000, draw.randint(1, 999) * TERM_MS
        self.values += "{new}" in line
        return tuple(line.format(old=old, new=self.values * 1000, ms=ms, seconds=ms // 1000, field=draw.choice(FIELDS)).split())


class Medley(Workload):
    NAME = "medley"
    CLIENTS = 4
    SCRIPTS = (SCRIPT,)
    MUST_SUCCEED = ("commands", "scripts", "transactions")

    def __init__(self) -> None:
        super().__init__()
        self._lock = threading.Lock()  # for the keys
        self._keys: dict[int, Key] = {}  # by place
        self._names = (f"medley:{number}" for number in itertools.count())

    def step(self, session: Session) -> None:
        turn, passed = divmod(time.monotonic(), TURN_SECONDS)
        self.stopping.wait(TURN_SECONDS - passed)
        for _ in range(CALLS_PER_TURN):
            with self._lock:
                key = self._key_at(int(turn) % len(PLACES), session.draw)
                commands = key.choose(session.draw)
            outcome = self._call(session, key.name, commands).outcome
            if outcome != OK:
                with self._lock:
                    key.unanswered += outcome == UNKNOWN
                return

    def successes(self) -> Counter[str]:
        return Counter("transactions" if len(each.commands) > 1 else "scripts" if each.commands[0][0] == "SCRIPT" else "commands"
                       for each in self.history if each.call.outcome == OK)

    def conclude(self, session: Session) -> Iterator[Violation]:
        for name in sorted({each.key for each in self.history}):
            if (call := insist(partial(self._call, session, name, READ_ALL))).outcome != OK:
                yield Violation(NOT_LINEAR, f"{name} cannot be read after the last fault: {call.reply}")
                break
        yield from check(self.history)

    def _key_at(self, place: int, draw: random.Random) -> Key:
        calls_max, themes = PLACES[place]
        key = self._keys.get(place)
        if key is None or key.calls >= calls_max or key.unanswered >= UNANSWERED_MAX:
            key = self._keys[place] = Key(next(self._names), draw.sample(THEMES, themes))
        return key

    def _call(self, session: Session, key: str, commands: tuple[Words, ...]) -> Call:
        sent: list[Command] = [self.evalsha(SCRIPT, [key], *rest) if name == "SCRIPT" else (name, key, *rest)
                               for name, *rest in commands]
        is_multi = len(commands) > 1
        call = session.call(*([("MULTI",), *sent, ("EXEC",)] if is_multi else sent), answers=ERRORS_OF_REDIS)
        if call.outcome == OK:
            replies = call.reply if is_multi and isinstance(call.reply, list) else [call.reply]
            call = call._replace(reply=tuple(map(_as_in_model, replies, commands)))
        self.history.append(Operation(key, commands, call))
        return call


def _as_in_model(reply: Reply | ReplyError | list[Reply], command: Words) -> Reply:
    if isinstance(reply, ReplyError):
        return str(reply.word)
    if isinstance(reply, list):
        return tuple(reply)
    if command == ("PTTL",) and isinstance(reply, int) and reply > 0:
        return round(reply / TERM_MS)
    return reply


def check(operations: Iterable[Operation]) -> Iterator[Violation]:
    by_key = defaultdict(list)
    for each in operations:
        by_key[each.key].append(each)
    for key, mine in by_key.items():
        if words := contradiction(mine):
            yield Violation(NOT_LINEAR, f"{key}: {words}")

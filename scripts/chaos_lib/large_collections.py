"""LargeCollections: a long list and a large sorted set, which are changed, renamed, and compared element by element.

One client at a time works on each, so it is known what they must hold. A collection contains the number of its last
change, and a script makes a change only behind the one before.
So a change without an answer is sent again, and happens once.
"""

import json
import queue
import random
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Iterator
from functools import partial
from itertools import zip_longest
from typing import NamedTuple

from .history import OK
from .workload import Call, Session, Violation, Workload, insist

ELEMENTS = "elements"
PROMISES = {ELEMENTS: "a long list and a large sorted set hold exactly the elements that were written"}

SIZE = 20_000  # with 40 bytes each they have two levels of pages
GROWTH = 1000  # of one change, until then
CHURN = 60     # elements that a later change adds, and removes
AUDIT_SHARE = 0.05
RENAME_SHARE = 0.02
CHANGES, RENAMES, AUDITS = "changes", "renames", "audits"

# KEYS: its name, and a new one if it is renamed. ARGV: the number of the last change, and the commands without their key.
CHANGE = """
local function last_change(key)
  local kind = redis.call('TYPE', key).ok
  if kind == 'list' then return tonumber(string.match(redis.call('LINDEX', key, -1), '%d+')) end
  return kind == 'zset' and -tonumber(redis.call('ZSCORE', key, 'change')) or 0
end
local key = KEYS[#KEYS]
if last_change(KEYS[1]) == tonumber(ARGV[1]) then
  if #KEYS == 2 then redis.call('RENAME', KEYS[1], key) end
  for _, words in ipairs(cjson.decode(ARGV[2])) do redis.call(words[1], key, unpack(words, 2)) end
end
return last_change(key)
"""

Commands = list[list[str]]


def _elements(change: int, count: int) -> list[str]:
    return [f"{change}:{each}:".ljust(40, ".") for each in range(count)]


class Collection(ABC):
    """What a collection holds once its `pending` change has happened."""

    def __init__(self, kind: str) -> None:
        self.names = [f"large:{kind}:a", f"large:{kind}:b"]  # the first one is in use
        self.changes = 0
        self.pending: tuple[list[str], Commands] | None = None  # the keys and commands of the script

    def plan(self, draw: random.Random) -> None:
        keys = self.names[:1]
        if self.changes > 0 and draw.random() < RENAME_SHARE:
            keys, self.names = self.names, self.names[::-1]
        self.changes += 1
        self.pending = keys, self._change(draw)

    @abstractmethod
    def _change(self, draw: random.Random) -> Commands:
        """Makes the change here, and returns its commands."""

    @abstractmethod
    def reading(self) -> tuple[list[str], list[str]]:
        """The command that reads all of it, and its answer."""


class LongList(Collection):
    def __init__(self) -> None:
        super().__init__("list")
        self._held: list[str] = []

    def _change(self, draw: random.Random) -> Commands:
        is_full = len(self._held) >= SIZE
        replacing, *added = _elements(self.changes, 1 + (CHURN if is_full else GROWTH))
        commands = [["RPUSH", *added]]
        self._held += added
        if is_full:
            del self._held[:CHURN]
            place = draw.randrange(len(self._held))
            self._held[place] = replacing
            commands += [["LPOP", str(CHURN)], ["LSET", str(place), replacing]]
        return commands

    def reading(self) -> tuple[list[str], list[str]]:
        return ["LRANGE", self.names[0], "0", "-1"], self._held


class LargeSortedSet(Collection):
    def __init__(self) -> None:
        super().__init__("zset")
        self._scores: dict[str, int] = {}

    def _change(self, draw: random.Random) -> Commands:
        commands = []
        written = _elements(self.changes, GROWTH)
        if len(self._scores) >= SIZE:
            chosen = draw.sample([each for each in self._scores if each != "change"], 2 * CHURN)
            commands.append(["ZREM", *chosen[:CHURN]])
            for member in chosen[:CHURN]:
                del self._scores[member]
            written = written[:CHURN] + chosen[CHURN:]
        scores = {member: draw.randrange(SIZE) for member in written} | {"change": -self.changes}
        self._scores |= scores
        return [*commands, ["ZADD", *(word for member, score in scores.items() for word in (str(score), member))]]

    def reading(self) -> tuple[list[str], list[str]]:
        ranked = sorted((score, member) for member, score in self._scores.items())
        return ["ZRANGE", self.names[0], "0", "-1", "WITHSCORES"], [word for score, member in ranked for word in (member, str(score))]


class Entry(NamedTuple):
    """The reply of an audit is left out."""

    kind: str
    key: str
    changes: int
    call: Call


class LargeCollections(Workload):
    NAME = "large-collections"
    CLIENTS = 2
    SCRIPTS = (CHANGE,)
    MUST_SUCCEED = (CHANGES, AUDITS)

    def __init__(self) -> None:
        super().__init__()
        self._collections = [LongList(), LargeSortedSet()]
        self._idle: queue.SimpleQueue[Collection] = queue.SimpleQueue()
        for each in self._collections:
            self._idle.put(each)
        self._violations: list[Violation] = []

    def step(self, session: Session) -> None:
        collection = self._idle.get()
        if collection.pending is None and (collection.changes == 1 or session.draw.random() < AUDIT_SHARE):
            self._audit(session, collection)
        if collection.pending is None:
            collection.plan(session.draw)
        self._change(session, collection)
        self._idle.put(collection)

    def successes(self) -> Counter[str]:
        return Counter(each.kind for each in self.history)

    def conclude(self, session: Session) -> Iterator[Violation]:
        for collection in self._collections:
            steps = [self._change, self._audit] if collection.pending else [self._audit]
            for step in steps:
                if (call := insist(partial(step, session, collection))).outcome != OK:
                    yield Violation(ELEMENTS, f"{collection.names[0]} does not answer after the last fault: {call.reply}")
                    break
        yield from self._violations[:10]

    def _change(self, session: Session, collection: Collection) -> Call:
        assert collection.pending is not None
        keys, commands = collection.pending
        call = session.call(self.evalsha(CHANGE, keys, collection.changes - 1, json.dumps(commands)))
        if call.outcome == OK:
            collection.pending = None
            self.history.append(Entry(RENAMES if len(keys) == 2 else CHANGES, keys[-1], collection.changes, call))
            if call.reply != collection.changes:
                self._violations.append(Violation(ELEMENTS, f"{keys[-1]} was at change {call.reply}, not {collection.changes}, {call}"))
        return call

    def _audit(self, session: Session, collection: Collection) -> Call:
        command, wanted = collection.reading()
        call = session.call(command)
        if call.outcome == OK:
            self.history.append(Entry(AUDITS, command[1], collection.changes, call._replace(reply=None)))
            self._violations += check(command[1], wanted, call)
        return call


def check(key: str, wanted: list[str], read: Call) -> Iterator[Violation]:
    for place, (right, found) in enumerate(zip_longest((each.encode() for each in wanted), read.reply)):
        if right != found:
            yield Violation(ELEMENTS, f"word {place} of {key} was {found!r}, not {right!r}, {read}")
            return

"""The keys of an upgrade: what clients write to a cluster of an earlier release, and what it must hold afterwards.

The expected values come from the commands that were sent, never from a daemon. A check yields what is wrong.
"""

import hashlib
import itertools
import random
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from enum import IntEnum
from typing import Any

Word = str | bytes
Command = tuple[Word, ...]
Read = Callable[[list[Command]], list[Any]]  # the replies, of which none is an error

KEYS = 200                   # of each type
ELEMENTS = 300               # of a large collection, which then has several pages
FAR_MS = 4_102_444_800_123   # in the year 2100


class Abilities(IntEnum):
    """Each has those before it, too."""

    STRINGS = 1
    ATOMIC = 2       # and causal keys
    COLLECTIONS = 3  # and scripts, and transactions over several keys
    STREAMS = 4      # and collections in pages, and a flush


@dataclass
class Value:
    write: Command
    read: Command
    reply: Any
    reply_if_gone: Any = None


def _values(abilities: Abilities, round_: int, i: int) -> Iterator[Value]:
    """One of each type. A key that is deleted between the rounds is as if only the last one had been written."""
    text = f"{round_}-{i}"
    data = text.encode() + bytes(range(256)) * (400 if i % 40 == 0 else i % 2)  # some are large
    yield Value(("SET", f"string:{i}", data), ("GET", f"string:{i}"), data)
    if abilities >= Abilities.ATOMIC:
        yield Value(("INCRBY", f"number:{i}", str(i + round_)), ("GET", f"number:{i}"), b"%d" % (i + round_))
    if abilities >= Abilities.COLLECTIONS:
        yield Value(("HSET", f"hash:{i}", "a", data, "b", ""), ("HGETALL", f"hash:{i}"), [b"a", data, b"b", b""])
        yield Value(("RPUSH", f"list:{i}", "b", data, "b"), ("LRANGE", f"list:{i}", "0", "-1"), [b"b", data, b"b"])
        yield Value(("SADD", f"set:{i}", data), ("SMEMBERS", f"set:{i}"), [data])
        yield Value(("ZADD", f"zset:{i}", "2", "a", "1.5", text), ("ZRANGE", f"zset:{i}", "0", "-1", "WITHSCORES"),
                    [text.encode(), b"1.5", b"a", b"2"])
    if abilities >= Abilities.STREAMS:
        yield Value(("XADD", f"stream:{i}", text, "a", data), ("XRANGE", f"stream:{i}", "-", "+"),
                    [[text.encode(), [b"a", data]]])
        if i % 13 == 0:
            yield from _large_collections(i, [f"{text}-{n:0100}".encode() for n in range(ELEMENTS)])


def _large_collections(i: int, elements: list[bytes]) -> Iterator[Value]:
    numbers = [b"%d" % n for n in range(len(elements))]
    pairs = [word for pair in zip(numbers, elements, strict=True) for word in pair]
    yield Value(("HSET", f"large-hash:{i}", *pairs), ("HMGET", f"large-hash:{i}", *numbers), elements, [None] * len(elements))
    yield Value(("RPUSH", f"large-list:{i}", *elements), ("LRANGE", f"large-list:{i}", "0", "-1"), elements)
    yield Value(("SADD", f"large-set:{i}", *elements), ("SORT", f"large-set:{i}", "ALPHA"), elements)
    yield Value(("ZADD", f"large-zset:{i}", *pairs), ("ZRANGE", f"large-zset:{i}", "0", "-1"), elements)


class StoredKeys:
    """Keys whose every write is acknowledged, so that each has one right answer."""

    def __init__(self, abilities: Abilities) -> None:
        self._abilities = abilities
        self._expected: dict[Command, Any] = {}
        self._siblings: dict[str, list[bytes]] = {}

    def first_writes(self) -> Iterator[Command]:
        if self._abilities >= Abilities.STREAMS:
            self._expected["GET", "flushed"] = None
            yield from (("SET", "flushed", "v"), ("FLUSHDB",))
            yield from self._consumer_group()
        for i in range(KEYS):
            for value in _values(self._abilities, 1, i):
                yield self._write(value)
            if self._abilities >= Abilities.ATOMIC:
                yield self._add_sibling(f"causal:{i}", b"first")
        if self._abilities >= Abilities.COLLECTIONS:
            script = "return 'loaded before the upgrade'"
            self._expected["EVALSHA", hashlib.sha1(script.encode()).hexdigest(), "0"] = b"loaded before the upgrade"
            yield ("SCRIPT", "LOAD", script)

    def deletions(self) -> Iterator[Command]:
        """Of three keys in five."""
        for i in range(KEYS):
            for value in _values(self._abilities, 1, i) if i % 5 < 3 else ():
                self._forget(value)
                yield ("DEL", value.write[1])

    def second_writes(self) -> Iterator[Command]:
        """Two of those three are written anew."""
        for i in range(KEYS):
            for value in _values(self._abilities, 2, i) if i % 5 < 2 else ():
                yield self._write(value)
            if self._abilities >= Abilities.ATOMIC and i % 2 == 0:
                yield self._add_sibling(f"causal:{i}", b"second")

    def expiries(self) -> Iterator[Command]:
        """Far away for some, and passed at once for others."""
        for i in range(KEYS):
            for value in _values(self._abilities, 2 if i % 5 < 2 else 1, i) if i % 5 in (1, 3) else ():
                key, is_far = value.write[1], i % 10 < 5
                if is_far:
                    self._expected["PEXPIRETIME", key] = FAR_MS + i
                else:
                    self._forget(value)
                if self._abilities == Abilities.STRINGS:  # it has no EXPIRE
                    yield (*value.write, "PXAT", str(FAR_MS + i)) if is_far else (*value.write, "PX", "100")
                else:
                    yield ("PEXPIREAT", key, str(FAR_MS + i)) if is_far else ("PEXPIRE", key, "100")

    def __len__(self) -> int:
        return sum(read[0] == "PEXPIRETIME" for read in self._expected) + len(self._siblings)

    def check(self, read: Read) -> Iterator[str]:
        for (command, expected), reply in zip(self._expected.items(), read(list(self._expected)), strict=True):
            if command[0] == "HGETALL":  # a hash above 8 KiB has no order
                reply = [word for pair in sorted(zip(reply[::2], reply[1::2], strict=True)) for word in pair]
            if reply != expected:
                yield f"{command}: {reply!r:.80} instead of {expected!r:.80}"
        replies = read([("TORC.GETV", key) for key in self._siblings])
        for (key, siblings), (_context, *values) in zip(self._siblings.items(), replies, strict=True):
            if sorted(values) != siblings:
                yield f"{key}: {values} instead of {siblings}"

    def _consumer_group(self) -> Iterator[Command]:
        """It has read three jobs of five, and acknowledged the second."""
        self._expected["XPENDING", "jobs", "workers"] = [2, b"1-1", b"3-1", [[b"ann", b"2"]]]
        yield ("XGROUP", "CREATE", "jobs", "workers", "0", "MKSTREAM")
        yield from (("XADD", "jobs", f"{n}-1", "job", "v") for n in range(1, 6))
        yield ("XREADGROUP", "GROUP", "workers", "ann", "COUNT", "3", "STREAMS", "jobs", ">")
        yield ("XACK", "jobs", "workers", "2-1")

    def _write(self, value: Value) -> Command:
        self._expected[value.read] = value.reply
        self._expected["PEXPIRETIME", value.write[1]] = -1
        return value.write

    def _forget(self, value: Value) -> None:
        self._expected[value.read] = value.reply_if_gone or ([] if isinstance(value.reply, list) else None)
        self._expected["PEXPIRETIME", value.write[1]] = -2

    def _add_sibling(self, key: str, value: bytes) -> Command:
        self._siblings.setdefault(key, []).append(value)
        return ("TORC.SETV", key, value)


@dataclass
class Step:
    """What a client sends at once. Unless it is acknowledged, it may take effect at any later time, or never."""

    commands: list[Command]
    is_acknowledged: bool = False


@dataclass
class Load:
    """One kind of keys under load. Each client has its own, but for the accounts, and runs one step at a time."""

    steps: dict[int, list[Step]] = field(default_factory=dict)  # by client

    def begin(self, client: int, draw: random.Random) -> Step:
        steps = self.steps.setdefault(client, [])
        steps.append(Step(self._commands(client, len(steps), draw)))
        return steps[-1]

    def acknowledged(self) -> int:
        return sum(step.is_acknowledged for steps in list(self.steps.values()) for step in steps)

    def check(self, read: Read) -> Iterator[str]:
        raise NotImplementedError

    def _commands(self, client: int, number: int, draw: random.Random) -> list[Command]:
        raise NotImplementedError

    def _by_key(self) -> dict[Word, list[Step]]:
        keys: dict[Word, list[Step]] = {}
        for step in itertools.chain(*self.steps.values()):
            keys.setdefault(step.commands[0][1], []).append(step)
        return keys


class Overwrites(Load):
    def _commands(self, client: int, number: int, draw: random.Random) -> list[Command]:
        key = f"overwritten:{client}:{draw.randrange(50)}"
        if draw.random() < 0.3:
            return [("DEL", key)]
        return [("SET", key, b"%d" % number)]

    def check(self, read: Read) -> Iterator[str]:
        keys = self._by_key()
        for (key, steps), reply in zip(keys.items(), read([("GET", key) for key in keys]), strict=True):
            last = [step for step in steps if step.is_acknowledged][-1:]
            possible = [step.commands[0] for step in steps if not step.is_acknowledged] + [step.commands[0] for step in last]
            allowed = [command[2] if command[0] == "SET" else None for command in possible] + [None] * (not last)
            if reply not in allowed:
                yield f"{key!s}: {reply!r} is none of {allowed[-5:]}"


class Counters(Load):
    def _commands(self, client: int, number: int, draw: random.Random) -> list[Command]:
        return [("INCR", f"counter:{client}:{draw.randrange(10)}")]

    def check(self, read: Read) -> Iterator[str]:
        keys = self._by_key()
        for (key, steps), reply in zip(keys.items(), read([("GET", key) for key in keys]), strict=True):
            least = sum(step.is_acknowledged for step in steps)
            if not least <= int(reply or 0) <= len(steps):
                yield f"{key!s}: {reply!r} after {least} acknowledged increments of {len(steps)}"


class Transfers(Load):
    """A transfer also notes its number in its client's journal, so the journals tell each balance."""

    ACCOUNTS = [f"account:{i}" for i in range(40)]

    def _commands(self, client: int, number: int, draw: random.Random) -> list[Command]:
        (source, target), amount = draw.sample(self.ACCOUNTS, 2), draw.randrange(1, 1000)
        return [("MULTI",), ("INCRBY", source, str(-amount)), ("INCRBY", target, str(amount)),
                ("RPUSH", f"journal:{client}", str(number)), ("EXEC",)]

    def check(self, read: Read) -> Iterator[str]:
        balances: dict[Word, int] = dict.fromkeys(self.ACCOUNTS, 0)
        journals = read([("LRANGE", f"journal:{client}", "0", "-1") for client in self.steps])
        for (client, steps), journal in zip(self.steps.items(), journals, strict=True):
            done = set(map(int, journal))
            if len(done) < len(journal):
                yield f"journal:{client} has a transfer twice"
            for number, step in enumerate(steps):
                if number in done:
                    for _, account, amount in step.commands[1:3]:
                        balances[account] += int(amount)
                elif step.is_acknowledged:
                    yield f"journal:{client} lacks the acknowledged transfer {number}"
        for (account, balance), reply in zip(balances.items(), read([("GET", each) for each in balances]), strict=True):
            if int(reply or 0) != balance:
                yield f"{account!s}: {reply!r}, but the journals add up to {balance}"


def loads(abilities: Abilities) -> list[Load]:
    needs = {Overwrites: Abilities.STRINGS, Counters: Abilities.ATOMIC, Transfers: Abilities.COLLECTIONS}
    return [kind() for kind, needed in needs.items() if abilities >= needed]

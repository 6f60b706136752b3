"""Redis model: what one Redis answers to commands on one key. Commands come without the key, as ("SET", "5", "NX").

No time passes here. A lifetime is a number of TERMs, which are so long that PTTL still tells who has set it.
"""

from collections.abc import Sequence
from typing import NamedTuple

TERM_MS = 1_000_000_000

# An error is its first word; all other text is bytes.
Reply = bytes | str | int | None | tuple["Reply", ...]
Words = tuple[str, ...]
WRONGTYPE = "WRONGTYPE"
NO_INTEGER = "ERR"

# The command ("SCRIPT", value, milliseconds). What it writes depends on what it has read.
SCRIPT = """
local old = redis.call('GET', KEYS[1])
if old then redis.call('APPEND', KEYS[1], ARGV[1]) else redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2]) end
return old
"""

TYPE_OF = {name: kind for kind, names in {"string": "GET GETDEL INCR APPEND DELIFEQ SCRIPT", "hash": "HSET HGET HDEL",
                                          "list": "RPUSH LPOP LRANGE"}.items() for name in names.split()}


class State(NamedTuple):
    type: str = "none"
    text: bytes | None = None
    fields: tuple[tuple[str, bytes], ...] = ()
    items: tuple[bytes, ...] = ()
    terms: int = 0  # 0: it does not expire

    def __str__(self) -> str:
        if self == ABSENT:
            return "absent"
        return f"{self.text or self.items or dict(self.fields)!r}" + f" for {self.terms} terms" * bool(self.terms)


ABSENT = State()


def run(state: State, commands: Sequence[Words]) -> tuple[State, tuple[Reply, ...]]:
    """The commands happen at one moment."""
    replies = []
    for command in commands:
        state, reply = _run_one(state, command)
        replies.append(reply)
    return state, tuple(replies)


def _run_one(state: State, command: Words) -> tuple[State, Reply]:
    exists = state != ABSENT
    needed = "string" if command[0] == "SET" and command[2:3] in (("GET",), ("IFEQ",)) else TYPE_OF.get(command[0])
    if exists and needed not in (None, state.type):
        return state, WRONGTYPE
    match command:
        case ("GET",):
            return state, state.text
        case ("SET", value, *options):
            return _set(state, value.encode(), options)
        case ("DEL",):
            return ABSENT, int(exists)
        case ("GETDEL",):
            return ABSENT, state.text
        case ("DELIFEQ", value):
            return (ABSENT, 1) if state.text == value.encode() else (state, 0)
        case ("INCR",):
            number = int(state.text or 0) + 1  # all values are digits
            if number >= 1 << 63:
                return state, NO_INTEGER
            return state._replace(type="string", text=b"%d" % number), number
        case ("APPEND", value):
            text = (state.text or b"") + value.encode()
            return state._replace(type="string", text=text), len(text)
        case ("EXPIRE", seconds, *options):
            if not exists or options == ["NX" if state.terms else "XX"]:
                return state, 0
            return state._replace(terms=int(seconds) * 1000 // TERM_MS), 1
        case ("PERSIST",):
            return state._replace(terms=0), int(state.terms > 0)
        case ("PTTL",):
            return state, (state.terms or -1) if exists else -2
        case ("HSET", field, value):
            fields = tuple(sorted((dict(state.fields) | {field: value.encode()}).items()))
            return state._replace(type="hash", fields=fields), len(fields) - len(state.fields)
        case ("HGET", field):
            return state, dict(state.fields).get(field)
        case ("HDEL", field):
            fields = tuple(each for each in state.fields if each[0] != field)
            return state._replace(fields=fields) if fields else ABSENT, len(state.fields) - len(fields)
        case ("RPUSH", value):
            return state._replace(type="list", items=(*state.items, value.encode())), len(state.items) + 1
        case ("LPOP",):
            return state._replace(items=state.items[1:]) if state.items[1:] else ABSENT, state.items[0] if exists else None
        case ("LRANGE", "0", "-1"):
            return state, state.items
        case ("SCRIPT", value, ms):
            return _run_one(state, ("APPEND", value) if exists else ("SET", value, "PX", ms))[0], state.text
    raise ValueError(f"the model lacks {command}")


def _set(state: State, value: bytes, options: list[str]) -> tuple[State, Reply]:
    terms, happens = 0, True
    match options:
        case ["NX", *_]:
            happens = state == ABSENT
        case ["XX"]:
            happens = state != ABSENT
        case ["IFEQ", old]:
            happens = state.text == old.encode()
        case ["KEEPTTL"]:
            terms = state.terms
    if "PX" in options:
        terms = int(options[-1]) // TERM_MS
    if not happens:
        return state, None
    return State("string", value, terms=terms), state.text if options == ["GET"] else b"OK"

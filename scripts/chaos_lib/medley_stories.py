"""Stories for the selftest: histories of one key that one Redis can give, and histories that it cannot."""

import random
from collections.abc import Iterator

from . import medley, redis_model
from .history import OK, REFUSED, UNKNOWN
from .linearizability import Operation
from .redis_model import TERM_MS, WRONGTYPE, Reply
from .workload import Call, Violation

SEEDS = 5
CALLS = 400
FLAWS = ("reads before it writes", "runs a command twice", "forgets a write", "runs a MULTI by half")


def _at(start: int, commands: str, *replies: Reply, outcome: int = OK) -> Operation:
    """It overlaps those with the same start. {N} is a lifetime of N terms, in the unit of its command."""
    unit = TERM_MS // 1000 if commands.startswith("EXPIRE") else TERM_MS
    text = commands.format(*(terms * unit for terms in range(10)))
    return Operation("k", tuple(tuple(each.split()) for each in text.split(" + ")), Call(2 * start, 2 * start + 1, 1, outcome, replies))


def _written_stories() -> Iterator[tuple[str, list[Operation], list[Operation], list[Operation]]]:
    """What goes wrong; a beginning; an end that is right, and one that is wrong."""
    first, done = _at(0, "SET 7", b"OK"), b"OK"
    lost = _at(1, "INCR", outcome=UNKNOWN)
    yield "two delete one value", [first, _at(1, "DEL", 1)], [_at(1, "DEL", 0)], [_at(1, "DEL", 1)]
    yield "nobody deletes a value", [first, _at(1, "DEL", 0)], [_at(1, "GETDEL", b"7")], [_at(1, "GETDEL", None)]
    yield "two take one lock", [_at(0, "SET 1 NX", done)], [_at(0, "SET 2 NX PX {1}", None)], [_at(0, "SET 2 NX PX {1}", done)]
    yield "two replace one value", [first, _at(1, "SET 8 IFEQ 7", done)], [_at(1, "DELIFEQ 7", 0)], [_at(1, "DELIFEQ 7", 1)]
    yield "two set the first lifetime", [first, _at(1, "EXPIRE {1} NX", 1)], [_at(1, "EXPIRE {2} NX", 0)], [_at(1, "EXPIRE {2} NX", 1)]
    yield ("KEEPTTL loses a lifetime", [first, _at(1, "SET 8 KEEPTTL", done), _at(1, "EXPIRE {5}", 1)],
           [_at(2, "PTTL", 5)], [_at(2, "PTTL", -1)])
    yield ("PERSIST revives a key", [_at(0, "SET 7 PX {1}", done), _at(1, "DEL", 1), _at(1, "PERSIST", 1)],
           [_at(2, "GET", None)], [_at(2, "GET", b"7")])
    yield ("a write is seen twice", [_at(0, "SET 7", outcome=UNKNOWN), _at(1, "SET 8 GET", b"7")],
           [_at(2, "GET", b"8")], [_at(2, "GET", b"7")])
    yield "a read is stale", [first, _at(1, "APPEND 1", 2)], [_at(1, "GET", b"7")], [_at(2, "GET", b"7")]
    yield "a write happens before it is sent", [first, lost], [_at(1, "GET", b"8")], [_at(0, "GET", b"8")]
    yield "an unanswered write is undone", [first, lost, _at(2, "GET", b"7"), _at(3, "GET", b"8")], [], [_at(4, "GET", b"7")]
    yield "an unanswered write happens twice", [first, lost], [_at(2, "INCR", 9)], [_at(2, "INCR", 10)]
    yield "a refused write happens", [first, _at(1, "INCR", outcome=REFUSED)], [_at(2, "GET", b"7")], [_at(2, "GET", b"8")]
    yield "a key gets two types", [_at(0, "HSET a 1", 1)], [_at(0, "RPUSH 2", WRONGTYPE)], [_at(0, "RPUSH 2", 1)]
    yield ("a field is lost", [_at(0, "HSET a 1", 1), _at(0, "HSET b 2", 1)],
           [_at(1, "HGET a + HGET b", b"1", b"2")], [_at(1, "HGET a + HGET b", None, b"2")])
    yield "two pop one element", [_at(0, "RPUSH 1", 1), _at(1, "LPOP", b"1")], [_at(1, "LPOP", None)], [_at(1, "LPOP", b"1")]
    yield "a script misses a write", [_at(0, "SCRIPT 1 {1}", None)], [_at(0, "INCR", 2)], [_at(0, "INCR", 1)]
    yield "half of a MULTI is seen", [first, _at(1, "INCR + INCR", 8, 9)], [_at(1, "GET", b"9")], [_at(1, "GET", b"8")]


def _simulated(seed: int, flaw: str | None) -> list[Operation]:
    """The workload's commands at a server that has this flaw now and then. Some overlap, and some get no answer."""
    draw, key = random.Random(seed), medley.Key("k", medley.THEMES)
    state = earlier = redis_model.ABSENT
    history = []
    for moment in range(0, 10 * CALLS, 10):
        commands, now = key.choose(draw), flaw if draw.random() < 0.3 else None
        after, replies = redis_model.run(earlier if now == FLAWS[0] else state, commands)
        if now == FLAWS[1]:
            after, replies = redis_model.run(after, commands)
        elif now == FLAWS[2]:
            after = state
        elif now == FLAWS[3]:
            after = redis_model.run(state, commands[:1])[0]
        call = Call(moment - draw.randrange(25), moment + draw.randrange(25), 1, OK, replies)
        if key.unanswered < medley.UNANSWERED_MAX and draw.random() < 0.02:
            key.unanswered += 1
            call, after = call._replace(outcome=UNKNOWN), draw.choice((state, after))
        earlier, state = state, after
        history.append(Operation(key.name, commands, call))
    return history


def stories() -> Iterator[tuple[str, Iterator[Violation], list[str]]]:
    for what, beginning, right, wrong in _written_stories():
        yield f"not so: {what}", medley.check(beginning + right), []
        yield what, medley.check(beginning + wrong), [medley.NOT_LINEAR]
    for flaw in (None, *FLAWS):
        history = [each._replace(key=f"k{seed}") for seed in range(SEEDS) for each in _simulated(seed, flaw)]
        yield f"a server {flaw or 'without a flaw'}", medley.check(history), [medley.NOT_LINEAR] * bool(flaw)

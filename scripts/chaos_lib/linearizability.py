"""Linearizability: whether the operations on one key can each have happened at one moment between its start and its end.

One sweep in the order of time keeps every way in which the model can have got so far. An operation is placed only when it
ends, behind any of those that are running then. One without an answer runs for ever: it may happen once, or never. The cost
is exponential in the number of running operations, so the workload keeps them few.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from . import redis_model
from .history import OK, REFUSED
from .redis_model import State, Words
from .workload import Call

STATES_SHOWN = 4


class Operation(NamedTuple):
    """One command, or those of a MULTI. With an answer, `call.reply` is a tuple of their replies in the model's form."""

    key: str
    commands: tuple[Words, ...]
    call: Call

    def __str__(self) -> str:
        answer = ", ".join(map(repr, self.call.reply)) if self.call.outcome == OK else "no answer"
        return f"{' + '.join(map(' '.join, self.commands))} got {answer}, {self.call}"


class _Way(NamedTuple):
    state: State
    placed: frozenset[int]  # the running operations that have happened


def contradiction(operations: Sequence[Operation]) -> str | None:
    """Words for the first answer that no order explains."""
    events = [(each.call.start, False, number) for number, each in enumerate(operations) if each.call.outcome != REFUSED]
    events += [(each.call.end, True, number) for number, each in enumerate(operations) if each.call.outcome == OK]
    ways = {_Way(redis_model.ABSENT, frozenset())}
    running: dict[int, Operation] = {}
    for _, is_end, number in sorted(events):
        if not is_end:
            running[number] = operations[number]
            continue
        before, ways = ways, set(_place(number, ways, running))
        ended = running.pop(number)
        if not ways:
            states = sorted({str(each.state) for each in before})
            return (f"{ended}; but the key was {' or '.join(states[:STATES_SHOWN])}{' or ...' * (len(states) > STATES_SHOWN)}"
                    + "".join(f"; meanwhile {each}" for each in running.values()))
    return None


def _place(ending: int, ways: set[_Way], running: Mapping[int, Operation]) -> Iterator[_Way]:
    """The ways in which the ending operation has happened."""
    seen, open_ways = set(ways), list(ways)
    while open_ways:
        state, placed = open_ways.pop()
        if ending in placed:
            yield _Way(state, placed - {ending})
            continue
        for number in running.keys() - placed:
            _, commands, call = running[number]
            after, replies = redis_model.run(state, commands)
            # Without an answer, changing nothing is the same as not having happened yet.
            is_possible = replies == call.reply if call.outcome == OK else after != state
            if is_possible and (way := _Way(after, placed | {number})) not in seen:
                seen.add(way)
                open_ways.append(way)

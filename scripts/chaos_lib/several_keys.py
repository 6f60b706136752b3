"""SeveralKeys: pipelines that set one key behind the other, and MSET, while readers look for a gap or a mix.

A chain is one pipeline of LINKS SETs, on keys of its own. It is read from its end, by a pipeline or by MGET, so whoever
finds a link must find all before it. Only chains that were acknowledged wholly are judged, since a command without an
answer has no place in the order. The row is ROW keys, which each MSET sets to its own number.
"""

import bisect
import itertools
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from .history import OK, REFUSED
from .workload import Call, Session, Violation, Workload, insist

UNORDERED = "unordered"
TORN = "torn"
PROMISES = {
    UNORDERED: "the commands of a pipeline happen in the order sent",
    TORN: "MSET and MGET happen at one moment",
}

LINKS = 8
ROW = [f"row:{each}" for each in range(4)]
CALLS_PER_TURN = 4  # so that readers often meet a write that is under way
CHAINS, CHAIN_READS, MSETS, MGETS = KINDS = ("pipelines", "reads of them", "MSET", "MGET")


class Entry(NamedTuple):
    """`number` is that of the chain, or of the MSET. The reply of a read has the values, of a chain the last link first."""

    kind: str
    number: int
    call: Call


def _links(chain: int) -> list[str]:
    # With a hash tag the links have one master, so a cluster port runs or redirects the whole pipeline.
    name = f"{{chain:{chain}}}" if chain % 2 else f"chain:{chain}"
    return [f"{name}:{link}" for link in range(LINKS)]


class SeveralKeys(Workload):
    NAME = "several-keys"
    CLIENTS = 4
    SCRIPTS = ()
    MUST_SUCCEED = KINDS

    def __init__(self) -> None:
        super().__init__()
        self._numbers = itertools.count(1)
        self._chain = 0  # the newest

    def step(self, session: Session) -> None:
        turn = session.draw.choice([self._write_chain, self._read_chain, self._write_row, self._read_row])
        for _ in range(CALLS_PER_TURN):
            if turn(session).outcome != OK:
                break

    def successes(self) -> Counter[str]:
        return Counter(each.kind for each in self.history if each.call.outcome == OK)

    def conclude(self, session: Session) -> Iterator[Violation]:
        if (call := insist(partial(self._read_row, session))).outcome != OK:
            yield Violation(TORN, f"the row cannot be read after the last fault: {call.reply}")
        yield from check(self.history)

    def _write_chain(self, session: Session) -> Call:
        chain = self._chain = next(self._numbers)
        return self._note(CHAINS, chain, session.call(*(["SET", key, "1"] for key in _links(chain))))

    def _read_chain(self, session: Session) -> Call:
        chain = self._chain
        keys = _links(chain)[::-1]
        if session.draw.random() < 0.5:
            return self._note(CHAIN_READS, chain, session.call(["MGET", *keys]))
        return self._note(CHAIN_READS, chain, session.call(*(["GET", key] for key in keys), all_replies=True))

    def _write_row(self, session: Session) -> Call:
        number = next(self._numbers)
        return self._note(MSETS, number, session.call(["MSET", *(word for key in ROW for word in (key, str(number)))]))

    def _read_row(self, session: Session) -> Call:
        return self._note(MGETS, 0, session.call(["MGET", *ROW]))

    def _note(self, kind: str, number: int, call: Call) -> Call:
        self.history.append(Entry(kind, number, call))
        return call


def check(history: Sequence[Entry]) -> Iterator[Violation]:
    def writes(kind: str) -> dict[int, Call]:
        return {each.number: each.call for each in history if each.kind == kind}

    def reads(kind: str) -> list[Entry]:
        return [each for each in history if each.kind == kind and each.call.outcome == OK]

    yield from _check_chains(writes(CHAINS), reads(CHAIN_READS))
    yield from _check_row(writes(MSETS), reads(MGETS))


def _check_chains(chains: dict[int, Call], reads: Iterable[Entry]) -> Iterator[Violation]:
    for _, number, read in reads:
        write = chains.get(number)
        if write is None or write.outcome != OK:
            continue
        found = [each is not None for each in reversed(read.reply)]
        has_gap = found != sorted(found, reverse=True)
        if has_gap or (write.end < read.start and not all(found)):
            links = [link for link, is_found in enumerate(found) if is_found]
            yield Violation(UNORDERED, f"chain {number}, written {write}, had only the links {links} {read}")


def _check_row(msets: dict[int, Call], reads: Iterable[Entry]) -> Iterator[Violation]:
    acknowledged = sorted((each for each in msets.values() if each.outcome == OK), key=lambda each: each.end)
    ends = [each.end for each in acknowledged]
    latest_starts: list[int] = list(itertools.accumulate((each.start for each in acknowledged), max))
    for _, _, read in reads:
        value = read.reply[0]
        write = msets.get(int(value)) if value is not None and value.isdigit() else None
        before = bisect.bisect_left(ends, read.start)
        if read.reply != [value] * len(ROW):
            yield Violation(TORN, f"MGET found {read.reply} {read}")
        elif value is not None and (write is None or write.outcome == REFUSED or write.start > read.end):
            yield Violation(TORN, f"MGET found {value}, which was refused or not sent, {read}")
        elif before and (write is None or (write.outcome == OK and write.end < latest_starts[before - 1])):
            yield Violation(TORN, f"MGET found {value}, which an acknowledged MSET had replaced, {read}")

"""Selftest: shows that the checker finds what it must, and nothing else.

Histories come from a store that keeps the promises and has the effects that clients may see (concurrent writes, lost
answers, writes that become visible late). Then one thing at a time is broken.
"""

import random
import time

from . import checker, workload_stories
from .history import OK, READ, REFUSED, UNKNOWN, WRITE

MS = 1_000_000
S = 1000 * MS
OPERATIONS_TIMED = 100_000
SECONDS_MAX = 2  # for those, of one processor


def sound_history(count, seed, keys=100):
    """Each operation takes effect at one moment between its start and its end."""
    draw = random.Random(seed)
    now, stored, operations, late = 0, {}, [], []
    for number in range(1, count + 1):
        now += draw.randrange(1, MS)
        key = draw.randrange(keys)
        # Effects are in the order of `now`; starts and ends lie around it.
        start, end = now - draw.randrange(1, 20 * MS), now + draw.randrange(1, 20 * MS)
        while late and late[0][0] <= now:
            _, late_key, value = late.pop(0)
            stored[late_key] = value
        fate = draw.random()
        if draw.random() < 0.5:
            operations.append((start, end, key, READ, stored.get(key, 0), OK, 1, 0, True))
            continue
        value = 0 if draw.random() < 0.1 else number
        outcome = OK
        if fate < 0.02:
            outcome = REFUSED
        elif fate < 0.06:
            outcome = UNKNOWN
            if fate < 0.04:
                late.append((now + 100 * MS, key, value))
        else:
            stored[key] = value
        operations.append((start, end, key, WRITE, value, outcome, 1, 0, True))
    return operations


def _read(at, value, key=1):
    return (at, at + 1, key, READ, value, OK, 1, 0, True)


def _write(at, value, outcome=OK, key=1):
    return (at, at + 1, key, WRITE, value, outcome, 1, 0, True)


def _brief(at, value, seconds):
    return (at, at + 1, 1, WRITE, value, OK, 1, seconds * S, True)


# Small histories with one violation each, or none; times are in order and do not overlap.
STORIES = [
    ("an acknowledged write is absent", [_write(1, 7), _read(5, 0)], checker.LOST),
    ("a write that was read is absent later", [_write(1, 7, UNKNOWN), _read(5, 7), _read(9, 0)], checker.LOST),
    ("a deleted value is read", [_write(1, 7), _write(3, 0), _read(5, 7)], checker.RETURNED),
    ("a value that was read as deleted is back", [_write(1, 7), _write(3, 0, UNKNOWN), _read(5, 0), _read(7, 7)],
     checker.RETURNED),
    ("an overwritten value is read", [_write(1, 7), _write(3, 8), _read(5, 7)], checker.STALE),
    ("a read goes back", [_write(1, 7), _write(3, 8, UNKNOWN), _read(5, 8), _read(7, 7)], checker.STALE),
    ("a value that was never written is read", [_read(5, 7)], checker.PHANTOM),
    ("a damaged value is read", [_read(5, -1)], checker.PHANTOM),
    ("a value of another key is read", [_write(1, 7, key=2), _read(5, 7)], checker.PHANTOM),
    ("a refused write is read", [_write(1, 7, REFUSED), _read(5, 7)], checker.PHANTOM),
    ("a value is read before it is written", [_read(5, 7), _write(9, 7)], checker.PHANTOM),
    ("a write without an answer is visible late", [_write(1, 7), _write(3, 8, UNKNOWN), _read(5, 7), _read(7, 8)], None),
    ("a write without an answer is never visible", [_write(1, 7), _write(3, 8, UNKNOWN), _read(5, 7)], None),
    ("a deletion without an answer is visible late", [_write(1, 7), _write(3, 0, UNKNOWN), _read(5, 7), _read(7, 0)], None),
    ("two writes at once: either order", [(1, 9, 1, WRITE, 7, OK, 1, 0, True), (2, 8, 1, WRITE, 8, OK, 1, 0, True),
                                          _read(11, 7), _read(13, 7)], None),
    ("a write is read, overwritten and read again while it runs",
     [(1, 9, 1, WRITE, 7, OK, 1, 0, True), _read(2, 7), _write(4, 8), _read(6, 8), _read(11, 7)], None),
    ("a value expires", [_brief(1, 7, 5), _read(3 * S, 7), _read(8 * S, 0), _read(9 * S, 0)], None),
    ("a value expires before its time", [_brief(1, 7, 5), _read(2 * S, 0)], checker.LOST),
    ("a value expires after its time", [_brief(1, 7, 5), _read(8 * S, 7)], checker.EXPIRED),
    ("an expired value is back", [_brief(1, 7, 5), _read(6 * S, 0), _read(6 * S + 9, 7)], checker.RETURNED),
    ("a value is absent after an older one has expired", [_brief(1, 7, 5), _write(9, 8), _read(8 * S, 0)], checker.LOST),
]


def _plant(operations, seed):
    """Breaks one late read in each way that is possible there. Yields (kind, history)."""
    draw = random.Random(seed)
    acknowledged = {}
    for operation in operations[:len(operations) // 2]:
        if operation[3] == WRITE and operation[5] == OK and operation[4] != 0:
            acknowledged.setdefault(operation[2], []).append(operation)
    end = max(each[1] for each in operations) + 1
    key = draw.choice([each for each, writes in acknowledged.items() if len(writes) > 1])
    newest = (end, end + 1, key, WRITE, 1 << 40, OK, 1, 0, True)
    deletion = (end, end + 1, key, WRITE, 0, OK, 1, 0, True)
    yield checker.LOST, [*operations, newest, _read(end + 2, 0, key)]
    yield checker.STALE, [*operations, newest, _read(end + 2, acknowledged[key][0][4], key)]
    yield checker.RETURNED, [*operations, deletion, _read(end + 2, acknowledged[key][0][4], key)]
    yield checker.PHANTOM, [*operations, _read(end + 2, 1 << 41, key)]


def run():
    """Prints a line for each part; returns whether all is well."""
    failures = 0

    def expect(what, wanted, history):
        nonlocal failures
        violations = checker.check(history, unknown_time=200 * MS)
        found = sorted({each.kind for each in violations})
        if found != ([wanted] if wanted else []):
            failures += 1
            print(f"FAILED: {what}: wanted {wanted or 'nothing'}, found {', '.join(found) or 'nothing'}")

    for what, history, wanted in STORIES:
        expect(what, wanted, history)
    more_stories = workload_stories.stories()
    for what, violations, kinds in more_stories:
        if (found := sorted({each.kind for each in violations})) != sorted(kinds):
            failures += 1
            print(f"FAILED: {what}: wanted {', '.join(kinds) or 'nothing'}, found {', '.join(found) or 'nothing'}")
    seeds = 10
    for seed in range(seeds):
        history = sound_history(3000, seed)
        expect(f"sound history {seed}", None, history)
        for kind, broken in _plant(history, seed):
            expect(f"'{kind}' planted in history {seed}", kind, broken)
    stories = len(STORIES) + len(more_stories)
    print(f"{stories} stories and {seeds} histories with 4 planted violations each: {failures} failures")

    history = sound_history(OPERATIONS_TIMED, 1, keys=5000)
    began = time.process_time()
    found = checker.check(history)
    seconds = time.process_time() - began
    print(f"a million operations take {seconds * 1e6 / OPERATIONS_TIMED:.1f} s of one processor")
    if found or seconds > SECONDS_MAX:
        failures += 1
        print(f"FAILED: {len(found)} violations, at most {SECONDS_MAX} s")
    return failures == 0

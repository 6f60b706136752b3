"""Promises: what a run must not show, and what it did show."""

from collections import namedtuple

from . import checker, redirects, workloads, zone_faults
from .history import READ, key_name

SECOND = 1_000_000_000
DEADLINE = 5 * SECOND
DEADLINE_MARGIN = 2 * SECOND  # for the load itself, on a busy machine
MEMORY_MB_MAX = 1000
DESCRIPTORS_MAX = 1000

# By the kind of a problem, in the order of the verdict.
PROMISES = {
    checker.LOST: "no acknowledged write is lost",
    checker.RETURNED: "deleted keys stay deleted",
    checker.STALE: "reads return the newest acknowledged value and never go back",
    checker.PHANTOM: "nothing is read that was not written",
    checker.EXPIRED: "values expire when they should",
    **workloads.PROMISES,
    "deadline": "every request is answered within 5 s",
    "topology": "all daemons agree on one correct topology",
    "whole": "the cluster is whole again after the last fault",
    "equal": "all copies become equal by themselves",
    "alive": "no daemon ends by itself",
    "bounded": f"no daemon uses more than {MEMORY_MB_MAX} MB or {DESCRIPTORS_MAX} descriptors",
}

Verdict = namedtuple("Verdict", "promise problems")  # problems: texts; the promise holds if there are none


def judge(run, operations):
    """One verdict for each promise."""
    problems = [*run.problems, *_late(run, operations), *_unbounded(run)]
    absences = [each for daemon in run.cluster.daemons.values() for each in daemon.absences]
    # What a paused daemon was told it does when it goes on.
    longest = max((end - start for start, end in absences if end < 1 << 61), default=0)
    began = run.began * SECOND
    for each in checker.check(operations, unknown_time=25 * SECOND + longest):
        problems.append((each.kind, _words(each, began)))
    promises = PROMISES | (zone_faults.PROMISES if zone_faults.is_judged(run) else {})
    if run.cluster.has_cluster_ports:
        promises |= redirects.PROMISES
        problems += redirects.problems(run.redirects)
    return [Verdict(text, [words for kind, words in problems if kind == promise]) for promise, text in promises.items()]


def _words(violation, began):
    def at(time):
        return f"{(time - began) / SECOND:.3f} s"

    def value(operation):
        return f"value {operation[4]}" if operation[4] else "absent"

    _, read, write, proof = violation
    words = f"{key_name(read[2])} was read as {value(read)} at {at(read[0])} through n{read[6]}"
    if write is not None:
        words += f", written {at(write[0])} to {at(write[1])} through n{write[6]}"
    if proof is not None:
        done = "read" if proof[3] == READ else "written"
        words += f"; but {value(proof)} was {done} {at(proof[0])} to {at(proof[1])} through n{proof[6]}"
    return words


def _late(run, operations):
    """Requests that waited longer than the deadline for a daemon that could answer."""
    problems = []
    for start, end, key, _, _, _, node, _, _ in operations:
        if end - start <= DEADLINE + DEADLINE_MARGIN:
            continue
        stalled = sum(max(0, min(end, until) - max(start, since)) for since, until in run.stalls)
        if end - start - stalled <= DEADLINE + DEADLINE_MARGIN:
            continue
        absences = run.cluster.daemons[node].absences
        if not any(begun < end and ended > start for begun, ended in absences):
            problems.append(("deadline", f"{key_name(key)} at n{node}: {(end - start) / SECOND:.1f} s, from "
                             f"{start / SECOND - run.began:.3f} s on"))
    return problems


def _unbounded(run):
    problems = []
    for name in run.cluster.daemons.values():
        usages = [each["usage"][name.name] for each in run.samples if name.name in each["usage"]]
        memory = max((each[0] for each in usages), default=0)
        descriptors = max((each[1] for each in usages), default=0)
        if memory > MEMORY_MB_MAX or descriptors > DESCRIPTORS_MAX:
            problems.append(("bounded", f"{name.name}: {memory:.0f} MB, {descriptors} descriptors"))
    return problems

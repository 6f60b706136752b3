"""Workloads: the process that runs the lock, the limiter, the transfers, the medley, several keys, the carts and a queue beside the load, and checks them."""

import multiprocessing
import os
import random
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from multiprocessing.connection import Connection
from pathlib import Path
from typing import NamedTuple

from . import carts, helper, job_queue, large_collections, limiter, medley, script_lock, several_keys, transfers
from .history import OK
from .workload import Call, Session, Targets, Violation, Workload

FORGOTTEN = "forgotten"
IDLE = "idle"
PROMISES = script_lock.PROMISES | limiter.PROMISES | transfers.PROMISES | medley.PROMISES | several_keys.PROMISES | {
    **large_collections.PROMISES,
    **carts.PROMISES,
    **job_queue.PROMISES,
    FORGOTTEN: "a script that was loaded once is known at every daemon",
    IDLE: "the lock, the limiter, the transfers, the medley, the pipelines and the carts get work done",
}

PAUSE_SECONDS_MAX = 0.1  # between two turns of a client


class Result(NamedTuple):
    violations: list[Violation]
    figures: dict[str, dict[str, int]]  # by workload: how often each thing was done, and each error was met
    failures: list[Call]
    redirects: Counter[str]


class Workloads:
    """The run's side of the process. Its clients begin when they are told of daemons. With `routes`, every second client of each
    workload uses the cluster ports."""

    def __init__(self, seed: int, began: float, folder: Path, may_lose_disks: bool, routes: bool) -> None:
        self._routes = routes
        self._may_lose_disks = may_lose_disks
        self._pipe, theirs = multiprocessing.Pipe()
        self._process = helper.start(self._serve, theirs, seed, int(began * 1e9), folder)
        theirs.close()

    def tell(self, targets: Targets | None) -> None:
        try:
            self._pipe.send(targets)
        except OSError:
            pass  # `finish` reports it

    def finish(self) -> Result:
        self.tell(None)
        try:
            result: Result = self._pipe.recv()
        except (EOFError, OSError):
            result = Result([Violation(IDLE, "their process has failed")], {}, [], Counter())
        self._process.join()
        return result

    # --- In the process ------------------------------------------------------------------------

    def _serve(self, pipe: Connection, seed: int, began: int, folder: Path) -> None:
        self._pipe.close()
        workloads: list[Workload] = [script_lock.ScriptLock(), limiter.Limiter(), transfers.Transfers(), medley.Medley(),
                                     several_keys.SeveralKeys(), large_collections.LargeCollections(),
                                     carts.Carts(self._may_lose_disks), job_queue.JobQueue()]
        sessions = {each: [Session(began, random.Random(f"{seed} {each.NAME} {client}"), self._routes and client % 2 == 1)
                           for client in range(each.CLIENTS)]
                    for each in workloads}
        clients = [(workload, session) for workload, mine in sessions.items() for session in mine]
        with ThreadPoolExecutor(len(clients)) as pool:
            running = [pool.submit(self._run_client, workload, session, session is sessions[workload][0])
                       for workload, session in clients]
            try:
                while (targets := pipe.recv()) is not None:
                    for _, session in clients:
                        session.targets = targets
            except EOFError:
                os._exit(0)  # the run is gone
            for workload in workloads:
                workload.stopping.set()
        for each in running:
            each.result()
        result = Result([], {}, [], sum((session.redirects for _, session in clients), Counter[str]()))
        for workload, mine in sessions.items():
            # Taken first: the last audits are no work done under faults.
            successes, failures = workload.successes(), [call for session in mine for call in session.failures]
            result.violations.extend([*workload.conclude(mine[0]), *check_service(workload, successes, failures)])
            result.failures.extend(failures)
            result.figures[workload.NAME] = dict(sorted(successes.items())) | Counter(call.reply.split(" ")[0] for call in failures)
            with open(folder / f"history-{workload.NAME}", "w", encoding="utf-8") as file:
                file.writelines(f"{each!r}\n" for each in [*workload.history, *failures])
        pipe.send(result)

    def _run_client(self, workload: Workload, session: Session, loads_scripts: bool) -> None:
        """A script is never loaded again once a daemon has acknowledged it."""
        while not workload.stopping.is_set():
            missing = [each for each in workload.SCRIPTS if each not in workload.digests]
            if not missing:
                workload.step(session)
            elif loads_scripts and (call := session.call(["SCRIPT", "LOAD", missing[0]])).outcome == OK:
                workload.digests[missing[0]] = call.reply.decode()
            time.sleep(session.draw.uniform(0, PAUSE_SECONDS_MAX))


def check_service(workload: Workload, successes: Counter[str], failures: list[Call]) -> Iterator[Violation]:
    """The other checkers find nothing wrong with a cluster that refuses everything."""
    for call in failures:
        if call.reply.startswith("NOSCRIPT"):
            yield Violation(FORGOTTEN, f"{workload.NAME}: NOSCRIPT {call}")
    if lacking := [each for each in workload.MUST_SUCCEED if not successes[each]]:
        errors = [f"; {count} times: {words}" for words, count in Counter(call.reply for call in failures).most_common(1)]
        yield Violation(IDLE, f"{workload.NAME}: 0 {', 0 '.join(lacking)}{''.join(errors)}")

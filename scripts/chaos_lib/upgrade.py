"""Upgrade: the steps that take the cluster of a Run from an older commit's programs to this build's.

Each step is a generator that yields the seconds until it goes on, as a fault does. A step that fails raises RunFailed.
"""

import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

from . import history
from .daemon import REFUSED, Daemon
from .resp import Connection, ReplyError
from .run import Run, RunFailed

Steps = Iterator[float]

NODES = 4            # at the start; one joins and one leaves
STEP_SECONDS = 120   # for a daemon to stop, for the cluster to settle, for data to move
LOAD_SECONDS = 3     # of load on each mix of versions
# Its expiry times have another unit, on the wire too, so its daemons cannot run beside later ones.
FIRST_FORMAT = "torc data format 1\n"
# The latest feature level, and a command that needs it.
NEW_LEVEL = 1
NEW_COMMAND = ("SETRANGE", "upgrade:patched", "2", "cd")

PLAIN_KINDS = {history.READ: "read", history.WRITE: "write"}
ALL_KINDS = PLAIN_KINDS | {history.COUNT: "increment", history.LOCK: "lock"}


class Upgrade:
    def __init__(self, run: Run, old: Path, new: Path) -> None:
        """`old` and `new` are folders of programs. The run has not begun."""
        self._run = run
        run.holds_workloads = True
        self._cluster = run.cluster
        self._old, self._new = old, new
        self.is_rolling = True
        self._old_level = 0
        # (words, from, to in monotonic ns, the kinds of operation that must have succeeded then)
        self._phases: list[tuple[str, int, int, dict[int, str]]] = []
        for index in range(1, NODES + 1):
            self._cluster.add(index).programs = old

    def steps(self) -> Steps:
        self.is_rolling = (self._cluster.daemons[1].data / "FORMAT").read_text() != FIRST_FORMAT
        self._old_level = self._level_at(self._cluster.daemons[1])
        yield from self._serve("before the upgrade", ALL_KINDS if self.is_rolling else PLAIN_KINDS)
        yield from self._roll() if self.is_rolling else self._stop_and_start_all()
        yield from self._check_after_upgrade()

    def idle_phases(self, operations: Iterable[history.Operation]) -> list[str]:
        """The checkers find nothing wrong with a cluster that answers nothing; this does."""
        done = [(start, end, kind) for start, end, _, kind, _, outcome, *_ in operations if outcome == history.OK]
        problems = []
        for words, since, until, kinds in self._phases:
            seen = {kind for start, end, kind in done if since <= start and end <= until}
            problems += [f"no {name} has succeeded {words}" for kind, name in kinds.items() if kind not in seen]
        return problems

    # --- What must hold on the way. Checks of a new feature belong here. ------------------------

    def _check_while_mixed(self) -> Steps:
        """The cluster is settled, and has members of both versions. Runs after each step that leaves it so."""
        versions = ", ".join(f"{each.name} {self._age(each.programs)}" for each in self._cluster.members())
        yield from self._serve(f"with {versions}", ALL_KINDS)
        yield from self._tool("check")
        members = self._cluster.members()
        if any(self._level_at(each) != self._old_level for each in members):
            raise RunFailed(f"the feature level has risen with {versions}")
        if self._old_level < NEW_LEVEL:
            old = ", ".join(each.name for each in members if each.programs == self._old)
            reply = self._ask_new_command(next(each for each in members if each.programs == self._new))
            if not (isinstance(reply, ReplyError) and str(reply).endswith(f"upgrade or start {old}")):
                raise RunFailed(f"{NEW_COMMAND[0]} is not refused for {old}: {reply!r}")

    def _check_after_upgrade(self) -> Steps:
        """The cluster is settled, and all members run this build."""
        members = self._cluster.members()
        yield from self._until(lambda: all(self._level_at(each) >= NEW_LEVEL for each in members),
                               "the feature level does not rise")
        if isinstance(reply := self._ask_new_command(members[0]), ReplyError):
            raise RunFailed(f"{NEW_COMMAND[0]} is refused after the upgrade: {reply}")
        if self._old_level < NEW_LEVEL:
            yield from self._try_old_program(members[0])
        yield from self._start_workloads()
        yield from self._serve("after the upgrade", ALL_KINDS)
        yield from self._tool("check")

    def _start_workloads(self) -> Steps:
        """Scripts, collections and transactions over several keys are refused until the feature level has risen."""
        self._say("the lock, the limiter and the transfers begin")
        self._run.release_workloads()
        workloads = self._run.workloads
        assert workloads is not None
        yield from self._until(workloads.has_loaded_scripts, "SCRIPT LOAD is refused after the upgrade")
        yield LOAD_SECONDS

    def _try_old_program(self, daemon: Daemon) -> Steps:
        self._say(f"{daemon.name} tries the old program, which must refuse to start")
        daemon.ask_to_stop()
        yield from self._until(daemon.has_ended, "a daemon does not stop")
        daemon.programs, daemon.may_end_with = self._old, (REFUSED,)
        daemon.start()
        yield from self._until(lambda: daemon.state == "ended", "the old program runs at a higher feature level")
        daemon.programs, daemon.may_end_with = self._new, ()
        daemon.start()
        yield from self._settle()

    # --- The two courses -----------------------------------------------------------------------

    def _roll(self) -> Steps:
        first, second, leaver, last = (self._cluster.daemons[index] for index in range(1, NODES + 1))
        for step in (self._restart([first], self._new), self._join(), self._restart([first], self._old),
                     self._restart([first], self._new), self._restart([second], self._new), self._leave(leaver)):
            yield from step
            yield from self._check_while_mixed()
        yield from self._restart([last], self._new)

    def _stop_and_start_all(self) -> Steps:
        self._say("daemons of format 1 cannot run beside this build's: no rolling upgrade, all stop at once")
        yield from self._restart(self._cluster.members(), self._new)

    # --- Steps ---------------------------------------------------------------------------------

    def _restart(self, daemons: list[Daemon], programs: Path) -> Steps:
        self._say(f"restarts {', '.join(each.name for each in daemons)} with the {self._age(programs)} program")
        before = self._member_ids()
        for daemon in daemons:
            daemon.ask_to_stop()
        yield from self._until(lambda: all(each.has_ended() for each in daemons), "a daemon does not stop")
        for daemon in daemons:
            daemon.programs = programs
            daemon.start()
        yield from self._settle()
        # A daemon that gives up its store gets a copy under a new id, and no client notices.
        if self._member_ids() != before:
            raise RunFailed("the cluster or a member has another id: a store was given up")

    def _join(self) -> Steps:
        seeds = ",".join(each.peer for each in self._cluster.members())
        newcomer = self._cluster.add(NODES + 1)
        self._say(f"{newcomer.name} joins with the new program")
        newcomer.programs = self._new
        newcomer.start("--join", seeds)
        yield from self._settle()

    def _leave(self, daemon: Daemon) -> Steps:
        self._say(f"{daemon.name} leaves with the {self._age(daemon.programs)} program")
        daemon.may_end = True
        yield from self._tool("leave", daemon.name, "--yes")
        yield from self._until(lambda: daemon.state == "out", f"{daemon.name} does not leave")
        yield from self._settle()

    def _serve(self, words: str, kinds: dict[int, str]) -> Steps:
        self._say(f"load {words}")
        since = time.monotonic_ns()
        yield LOAD_SECONDS
        self._phases.append((words, since, time.monotonic_ns(), kinds))

    def _settle(self) -> Steps:
        yield from self._until(self._cluster.is_settled, "the cluster does not settle")

    def _tool(self, *arguments: str) -> Steps:
        """This build's `torc`, which must succeed."""
        process: subprocess.Popen[str] = self._cluster.tool(*arguments)
        yield from self._until(lambda: process.poll() is not None, f"torc {arguments[0]} does not end")
        output = process.communicate()[0].strip()
        if process.returncode != 0:
            raise RunFailed(f"torc {' '.join(arguments)}: {output}")

    def _until(self, condition: Callable[[], bool], words: str) -> Steps:
        deadline = time.monotonic() + STEP_SECONDS
        while not condition():
            if self._run.problems:
                raise RunFailed(self._run.problems[0][1])
            if time.monotonic() > deadline:
                raise RunFailed(f"{words} ({STEP_SECONDS} s)")
            yield 0.1

    def _ask_new_command(self, daemon: Daemon) -> object:
        with Connection(daemon.address, STEP_SECONDS) as connection:
            return connection.command(*NEW_COMMAND)

    def _status(self, daemon: Daemon) -> dict[str, Any]:
        status: dict[str, Any] | None = self._cluster.status(daemon, timeout=STEP_SECONDS)
        if status is None:
            raise RunFailed(f"{daemon.name} tells no status")
        return status

    def _level_at(self, daemon: Daemon) -> int:
        return int(self._status(daemon).get("feature_level", 0))

    def _member_ids(self) -> set[str]:
        """With that of the cluster."""
        status = self._status(self._cluster.up()[0])
        return {status["cluster_id"], *(each["id"] for each in status["members"])}

    def _age(self, programs: Path) -> str:
        return "new" if programs == self._new else "old"

    def _say(self, words: str) -> None:
        print(f"{self._run.now():4.0f} s  {words}", flush=True)

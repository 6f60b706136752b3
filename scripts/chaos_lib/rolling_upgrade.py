"""RollingUpgrade: takes a cluster of the previous release forward, back and forward again, one daemon at a time, and finalizes it.

It is a fault of a chaos run, so the load goes on meanwhile, and the run's checkers judge what the clients saw.
"""

import json
import shutil
import subprocess
import time
from collections.abc import Callable, Generator, Iterable
from pathlib import Path
from typing import Any, NamedTuple

from . import topology_faults
from .cluster import Cluster
from .daemon import REFUSED, Daemon
from .history import OK, Operation
from .resp import Connection
from .run import Run
from .upgrade import UpgradeFailed

NAME = "upgrade"
NODES = 3
WAIT_SECONDS = 180  # for anything
SAMPLE = {f"sample{i}": f"value{i}" for i in range(50)}  # keys that no client changes

# Each step yields the seconds for which the run may go on without it.
Steps = Generator[float, None, None]


class Restart(NamedTuple):
    """A planned one, without any other fault. The times are monotonic nanoseconds."""

    node: int
    start: int
    end: int


class RollingUpgrade:
    def __init__(self, run: Run, old: Path, new: Path, spare: Cluster) -> None:
        """`old` and `new` are folders of programs. `spare` is a second cluster, without daemons, for a restore."""
        self._run = run
        self._cluster: Cluster = run.cluster
        self._old, self._new = old, new
        self._spare = spare
        self._restarts: list[Restart] = []
        self._finalized_at = 0  # when that began, in monotonic nanoseconds
        for index in range(1, NODES + 1):
            self._cluster.add(index).programs = old

    def steps(self, is_short: bool) -> Steps:
        """The short form takes only one daemon back, and has fewer faults."""
        first, second, third = self._cluster.up()
        with Connection(first.address, WAIT_SECONDS) as connection:
            connection.command("MSET", *(word for pair in SAMPLE.items() for word in pair))
        yield from self._tool("upgrade", "--wait")
        yield from self._upgrade([first, second])
        yield from self._tool("upgrade", "finalize", at=first, fails_with=f"upgrade {third.name} first")
        yield from self._tool("upgrade", "finalize", at=third, fails_with="still runs the previous release")
        for command in ("repair", "check"):
            yield from self._tool(command, programs=self._old)
        self._scan_through_all()
        yield from self._back_up()
        yield from self._injure([first] if is_short else [first, third])
        yield from self._join(self._old)
        if not is_short:
            newcomer = yield from self._join(self._new)
            yield from self._injure([newcomer])
            yield from self._upgrade(self._outdated())
            yield from self._leave(second)

        for daemon in [first] if is_short else self._cluster.up():
            self._say(f"{daemon.name} is killed, and goes back")
            daemon.kill()
            daemon.programs = self._old
            daemon.start()
            yield from self._tool("upgrade", "--wait")
        yield from self._upgrade(self._outdated())
        if is_short:
            yield from self._join(self._new)
        yield from self._finalize(first)

    def errors_of_other_daemons(self, operations: Iterable[Operation]) -> list[str]:
        """While a daemon is restarted as the manual says, only its own clients may notice."""
        began = int(self._run.began * 1e9)
        failed = [(each[6], each[0], "a read or write") for each in operations if each[5] != OK]
        for call in self._run.workload_failures:
            # A client that gives up after 2 s has got no error. And an owner of the previous release can
            # cause the other one at any time.
            start = call.start + began
            if call.reply != "silent" and not ("passed its pipeline" in call.reply and start < self._finalized_at):
                failed.append((call.node, start, call.reply))
        return [f"n{node} has failed while n{restart.node} was restarted, at {(start - began) / 1e9:.1f} s: {words}"
                for node, start, words in failed for restart in self._restarts
                if node != restart.node and restart.start <= start <= restart.end]

    def restore_with_old_tool(self) -> None:
        """Into a daemon of the previous release. REQUIRES: the steps have ended."""
        daemon = self._spare.add(9)
        daemon.programs = self._old
        daemon.start("--bootstrap", "--replication", "1", "--partitions", "16")
        for seconds in self._until(self._spare.is_settled, "the daemon for the restore does not start"):
            time.sleep(seconds)
        parts = [str(each) for each in self._parts().iterdir()]
        for seconds in self._tool("restore", *parts, at=daemon, programs=self._old):
            time.sleep(seconds)
        with Connection(daemon.address, WAIT_SECONDS) as connection:
            if connection.command("MGET", *SAMPLE) != [each.encode() for each in SAMPLE.values()]:
                raise UpgradeFailed("the previous release has not restored the backup's keys")

    # --- Steps ---------------------------------------------------------------------------------

    def _upgrade(self, daemons: list[Daemon]) -> Steps:
        for daemon in daemons:
            self._say(f"{daemon.name} is upgraded")
            start = time.monotonic_ns()
            daemon.ask_to_stop()
            yield from self._until(daemon.has_ended, f"{daemon.name} does not stop")
            daemon.programs = self._new
            daemon.start()
            yield from self._tool("upgrade", "--wait", at=daemon)
            self._restarts.append(Restart(daemon.index, start, time.monotonic_ns()))

    def _injure(self, daemons: list[Daemon]) -> Steps:
        for daemon in daemons:
            self._say(f"{daemon.name} is paused, and then killed")
            daemon.pause()
            yield 2
            daemon.resume()
            yield 1
            daemon.kill()
            yield 1
            daemon.start()
            yield from self._tool("upgrade", "--wait")

    def _join(self, programs: Path) -> Generator[float, None, Daemon]:
        newcomer = self._start_newcomer(programs)
        self._say(f"{newcomer.name} joins with {'the previous release' if programs == self._old else 'this build'}")
        yield from self._until(self._cluster.is_settled, f"{newcomer.name} does not get its data")
        yield from self._tool("upgrade", "--wait")
        return newcomer

    def _leave(self, daemon: Daemon) -> Steps:
        self._say(f"{daemon.name} leaves")
        daemon.may_end = True
        yield from self._tool("leave", daemon.name, "--yes")
        yield from self._until(lambda: daemon.state == "out", f"{daemon.name} does not leave")

    def _back_up(self) -> Steps:
        self._say("this build's tool makes a backup")
        yield from self._tool("backup", "mixed")
        for daemon in self._cluster.up():
            shutil.copytree(daemon.data / "backups" / "mixed", self._parts() / daemon.name)

    def _finalize(self, daemon: Daemon) -> Steps:
        self._say("the upgrade is finalized")
        start = self._finalized_at = time.monotonic_ns()
        told = json.loads((yield from self._tool("--json", "upgrade", "finalize")))
        if not told["finalized"] or told["can_go_back"] or told["step"] != "done":
            raise UpgradeFailed(f"torc upgrade finalize has told: {told}")
        yield 1
        self._restarts.append(Restart(0, start, time.monotonic_ns()))
        for each in self._cluster.up():
            if b"that this release cannot read" in (each.folder / "torcd.log").read_bytes():
                raise UpgradeFailed(f"{each.name} has met input that it cannot read")

        self._say("the previous release is refused, as a joiner and on a member's store")
        newcomer = self._start_newcomer(self._old)
        newcomer.may_end = True
        yield from self._until(lambda: newcomer.state == "out", "the cluster does not refuse a joiner of the previous release")
        self._check_last_words(newcomer, "upgrade is finalized")
        daemon.kill()
        daemon.programs, daemon.may_end_with = self._old, (REFUSED,)
        daemon.start()
        yield from self._until(lambda: daemon.state == "ended", "the previous release does not refuse a marked store")
        self._check_last_words(daemon, "has format")
        daemon.programs, daemon.may_end_with = self._new, ()
        daemon.start()
        yield from self._tool("upgrade", "--wait")

    def _scan_through_all(self) -> None:
        """A cursor of one release must mean the same to the other."""
        found: list[bytes] = []
        cursor, daemons = b"0", self._cluster.up()
        while True:
            daemons.append(daemons.pop(0))
            with Connection(daemons[0].address, WAIT_SECONDS) as connection:
                cursor, keys = connection.command("SCAN", cursor, "MATCH", "sample*", "COUNT", "20")
            found += keys
            if cursor == b"0":
                break
        if sorted(found) != sorted(each.encode() for each in SAMPLE):
            raise UpgradeFailed(f"a scan through both releases has found {len(found)} of {len(SAMPLE)} keys")

    # --- Daemons and tools ---------------------------------------------------------------------

    def _outdated(self) -> list[Daemon]:
        return [each for each in self._cluster.up() if each.programs == self._old]

    def _start_newcomer(self, programs: Path) -> Daemon:
        newcomer: Daemon = self._cluster.add(max(self._cluster.daemons) + 1)
        newcomer.programs = programs
        newcomer.start("--join", topology_faults.peers(self._run, newcomer))
        return newcomer

    def _parts(self) -> Path:
        return Path(self._cluster.daemons[1].folder.parent, "parts")

    def _tool(self, *arguments: str, at: Daemon | None = None, programs: Path | None = None,
              fails_with: str | None = None) -> Generator[float, None, str]:
        """Runs `torc`, by default that of this build, and returns what it has printed."""
        process: subprocess.Popen[str] = self._cluster.tool(*arguments, at=at, programs=programs)
        try:
            yield from self._until(lambda: process.poll() is not None, f"torc {' '.join(arguments)} does not end")
        except UpgradeFailed as error:
            process.kill()
            raise UpgradeFailed(f"{error}: {process.communicate()[0][-500:]}") from None
        output = process.communicate()[0].strip()
        if (process.returncode == 0) != (fails_with is None) or (fails_with or "") not in output:
            raise UpgradeFailed(f"torc {' '.join(arguments)} has ended with {process.returncode}: {output}")
        return output

    @staticmethod
    def _check_last_words(daemon: Daemon, words: str) -> None:
        lines = (daemon.folder / "torcd.log").read_text(errors="replace").splitlines()[-3:]
        if not any(words in line for line in lines):
            raise UpgradeFailed(f"{daemon.name} has ended with: {lines}")

    @staticmethod
    def _until(condition: Callable[[], Any], words: str) -> Steps:
        if not (yield from topology_faults.until(condition, WAIT_SECONDS)):
            raise UpgradeFailed(f"{words} ({WAIT_SECONDS} s)")

    def _say(self, words: str) -> None:
        print(f"{self._run.now():4.0f} s  {words}", flush=True)

"""Upgrade: takes a loaded cluster from an earlier release to this build (stop all, install, start all), and checks each key.

A step that fails raises UpgradeFailed.
"""

import contextlib
import random
import subprocess
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

from .cluster import Cluster
from .daemon import REFUSED, Daemon
from .resp import Connection, ReplyError
from .upgrade_keys import Abilities, Command, Load, StoredKeys, Transfers, loads

NODES = 4            # so that each lacks some keys
CLIENTS = 4          # of each kind of load
STEPS_MIN = 100      # of each kind of load, that are acknowledged before the next thing happens
WAIT_SECONDS = 120   # for anything
PROBLEMS_SHOWN_MAX = 10


class UpgradeFailed(Exception):
    pass


class Upgrade:
    def __init__(self, cluster: Cluster, old: Path, new: Path, abilities: Abilities, seed: int) -> None:
        """`old` and `new` are folders of programs. The cluster has no daemons yet."""
        self._cluster = cluster
        self._old, self._new = old, new
        self._abilities = abilities
        self._stored = StoredKeys(abilities)
        self._loads = loads(abilities)
        self._draw = random.Random(seed)
        self._daemons: list[Daemon] = [cluster.add(index) for index in range(1, NODES + 1)]
        self._targets = self._daemons  # of the clients
        self._began = time.monotonic()

    def run(self, kills: bool) -> None:
        """The old daemons end by SIGKILL if `kills`, else by SIGTERM."""
        first, *others = self._daemons
        for daemon in self._daemons:
            daemon.programs = self._old
        self._cluster.create(NODES, ["--partitions", "256"])
        self._until(self._cluster.is_settled, "the old cluster does not settle")
        ids, old_format = self._ids(), self._format(first)
        self._write(self._stored.first_writes())
        with self._load():
            self._say(f"{first.name} ends first, and misses deletions, writes and expiries")
            self._targets = others
            self._end([first], kills)
            for commands in (self._stored.deletions, self._stored.second_writes, self._stored.expiries):
                self._write(commands())
            if not kills:
                self._start_beside_old(first)
            self._await_steps()
            self._say("the others end under load")
            self._end(self._cluster.up(), kills)
        if kills:
            self._check_transfers_were_cut()

        self._say("all start with this build")
        self._start(self._daemons, ids)
        self._check_keys()
        with self._load():
            self._say("the keys take writes again")
        self._tool("repair")
        self._tool("check")
        self._check_keys()

        self._end([first], kills=False)
        if self._format(first) != old_format:
            self._say(f"{first.name} tries the old program on its migrated data")
            first.programs, first.may_end_with = self._old, (REFUSED,)
            first.start()
            self._until(lambda: first.state == "ended", "the old program does not refuse migrated data", seconds=15)
            first.may_end_with = ()
        else:
            self._say("the data has kept its format, so the old program has nothing to refuse")
        self._start([first], ids)
        self._check_keys()

    # --- Daemons -------------------------------------------------------------------------------

    def _end(self, daemons: list[Daemon], kills: bool) -> None:
        for daemon in daemons:
            # Paused first, so that none sees another one die.
            daemon.pause() if kills else daemon.ask_to_stop()
        for daemon in daemons if kills else ():
            daemon.kill()
        self._until(lambda: all(each.has_ended() for each in daemons), "a daemon does not stop")

    def _start(self, daemons: list[Daemon], ids: set[str]) -> None:
        for daemon in daemons:
            daemon.programs = self._new
            daemon.start()
        self._until(self._cluster.is_settled, "the cluster does not settle")
        # A daemon that gives up its store gets a copy under a new id, and no client notices.
        if self._ids() != ids:
            raise UpgradeFailed("the cluster or a member has another id: a store was given up")
        self._targets = self._daemons

    def _start_beside_old(self, daemon: Daemon) -> None:
        """It must be kept out, since it does not speak their protocol."""
        self._say(f"{daemon.name} starts with this build beside the old daemons")
        daemon.programs = self._new
        daemon.start()
        # The first release calls no member that has left, so only its own daemons meet the other version.
        is_called = self._abilities > Abilities.STRINGS
        words = b"of the peer protocol" if is_called else b"another major protocol version"
        logs = [each.folder / "torcd.log" for each in ([daemon] if is_called else self._daemons)]
        self._until(lambda: any(words in log.read_bytes() for log in logs), "nobody tells of the other version")

    @staticmethod
    def _format(daemon: Daemon) -> bytes:
        return Path(daemon.data, "FORMAT").read_bytes()

    def _ids(self) -> set[str]:
        """Of the cluster and its members."""
        status = self._cluster.status(self._daemons[0], timeout=WAIT_SECONDS)
        return {status["cluster_id"], *(each["id"] for each in status["members"])}

    def _tool(self, command: str) -> None:
        process: subprocess.Popen[str] = self._cluster.tool(command)
        self._until(lambda: process.poll() is not None, f"torc {command} does not end")
        output = process.communicate()[0].strip()
        if process.returncode != 0:
            raise UpgradeFailed(f"torc {command}: {output}")

    # --- Clients -------------------------------------------------------------------------------

    def _write(self, commands: Iterable[Command]) -> None:
        with Connection(self._targets[0].address, WAIT_SECONDS) as connection:
            for reply in connection.pipeline(list(commands)):
                if isinstance(reply, ReplyError):
                    raise UpgradeFailed(f"the old cluster has refused a write: {reply}")

    @contextlib.contextmanager
    def _load(self) -> Iterator[None]:
        """The clients work before the body, and until it ends."""
        stopping = threading.Event()
        with ThreadPoolExecutor(CLIENTS * len(self._loads)) as pool:
            clients = [pool.submit(self._run_client, load, client, random.Random(self._draw.random()), stopping)
                       for load in self._loads for client in range(CLIENTS)]
            try:
                self._await_steps()
                yield
            finally:
                stopping.set()
        for client in clients:
            client.result()

    def _run_client(self, load: Load, client: int, draw: random.Random, stopping: threading.Event) -> None:
        while not stopping.wait(0.01):
            with contextlib.suppress(OSError), Connection(draw.choice(self._targets).address, WAIT_SECONDS) as connection:
                while not stopping.is_set():
                    step = load.begin(client, draw)
                    reply = connection.pipeline(step.commands)[-1]
                    step.is_acknowledged = reply is not None and not isinstance(reply, ReplyError)

    def _await_steps(self) -> None:
        """The checks find nothing wrong with a cluster that acknowledges nothing."""
        goals = [(load, load.acknowledged() + STEPS_MIN) for load in self._loads]
        self._until(lambda: all(load.acknowledged() >= goal for load, goal in goals), "clients are not served")

    def _check_transfers_were_cut(self) -> None:
        for load in self._loads:
            if isinstance(load, Transfers) and all(steps[-1].is_acknowledged for steps in load.steps.values()):
                raise UpgradeFailed("no transfer was under way when the daemons were killed")

    def _read(self, daemon: Daemon, commands: list[Command]) -> list[Any]:
        """Asks again after an error: daemons that have just started may not know the time, or a lock's outcome."""
        replies: list[Any] = [ReplyError()] * len(commands)
        deadline = time.monotonic() + WAIT_SECONDS
        with Connection(daemon.address, WAIT_SECONDS).stay() as connection:
            while failed := [i for i, reply in enumerate(replies) if isinstance(reply, ReplyError)]:
                if time.monotonic() > deadline:
                    raise UpgradeFailed(f"{daemon.name} answers {commands[failed[0]]} with: {replies[failed[0]]}")
                for i, reply in zip(failed, connection.pipeline([commands[i] for i in failed]), strict=True):
                    replies[i] = reply
        return replies

    def _check_keys(self) -> None:
        for daemon in self._daemons:
            read = partial(self._read, daemon)
            problems = [*self._stored.check(read), *(words for load in self._loads for words in load.check(read))]
            if problems:
                raise UpgradeFailed("\n        ".join(
                    [f"{len(problems)} wrong answers of {daemon.name}", *problems[:PROBLEMS_SHOWN_MAX]]))
        steps = ", ".join(f"{load.acknowledged()} {type(load).__name__.lower()}" for load in self._loads)
        self._say(f"right at each daemon: {len(self._stored)} stored keys, {steps}")

    def _until(self, condition: Callable[[], bool], words: str, seconds: int = WAIT_SECONDS) -> None:
        deadline = time.monotonic() + seconds
        while not condition():
            for daemon in self._daemons:
                if how := daemon.died():
                    raise UpgradeFailed(f"{how}: {daemon.last_words()}")
            if time.monotonic() > deadline:
                raise UpgradeFailed(f"{words} ({seconds} s)")
            time.sleep(0.1)

    def _say(self, words: str) -> None:
        print(f"{time.monotonic() - self._began:4.0f} s  {words}", flush=True)

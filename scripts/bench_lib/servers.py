"""The servers that take turns. A suite makes them; `rounds` starts each before its first row, and stops it after its last."""

import abc
import json
import os
import shutil
import socket
import subprocess
import tempfile
import urllib.request
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from chaos_lib.cluster import Cluster
from chaos_lib.daemon import Setup
from chaos_lib.network import Loopback
from chaos_lib.resp import Connection, ReplyError
from chaos_lib.sandbox import DIES_WITH_PARENT

from .programs import PATIENCE_SECONDS, ROOT, Failure, build, built, installed, wait_until

HOST = "127.0.0.1"
PORTS_APART = 10  # the first port of a server is a multiple of it above the base port
START_SECONDS = 120


def fetch(port: int, path: str, body: bytes | None = None) -> str:
    without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with without_proxy.open(f"http://{HOST}:{port}{path}", body, timeout=10) as answer:
        return str(answer.read().decode())


def reply_at(connection: Connection) -> object:
    while not (replies := connection.receive()):
        pass
    return replies[0]


class Server(abc.ABC):
    """Its processes listen for clients from `port` on, and may use the ports that are `port_offsets` above these."""

    size = 1  # processes
    port_offsets: tuple[int, ...] = (0, 100, 200)
    sync = ""  # the command that waits until a write is as durable as in torc

    def __init__(self, name: str, flags: Sequence[object] = ()) -> None:
        self.name = name
        self.flags = [str(flag) for flag in flags]
        self.sync_ms = 0  # by which each sync of a file takes longer
        self.port = 0
        self.folder = Path()
        self.done_steps: set[object] = set()
        self._processes: list[subprocess.Popen[bytes]] = []

    @abc.abstractmethod
    def launch(self) -> None:
        """Starts the processes, and does not wait."""

    def is_ready(self) -> bool:
        return bool(self.command("PING") == b"PONG")

    def has_ended(self) -> bool:
        return any(process.poll() is not None for process in self._processes)

    def kill(self) -> None:
        for process in self._processes:
            process.kill()
            process.wait()
        self._processes = []

    @property
    def ports(self) -> list[int]:
        """Those to which clients connect."""
        return [self.port]

    @property
    def pids(self) -> list[int]:
        return [process.pid for process in self._processes]

    def busy_port(self, port: int) -> tuple[int, Exception] | None:
        """One that it would need if it began at `port`, and why it cannot have that."""
        for each in (port + offset + index for offset in self.port_offsets for index in range(self.size)):
            try:
                socket.create_server((HOST, each)).close()
            except (OSError, OverflowError) as error:
                return each, error
        return None

    def start(self, port: int) -> None:
        # A benchmark overwrites and deletes keys, so it must never reach a server that was there before.
        if busy := self.busy_port(port):
            raise Failure(f"port {busy[0]} is not free (--base-port): {busy[1]}")
        self.port, self.folder, self.done_steps = port, Path(tempfile.mkdtemp()), set()
        self.launch()

    def await_ready(self) -> None:
        def is_ready() -> bool:
            if self.has_ended():
                last_lines = [log.read_text(errors="replace").strip().rpartition("\n")[2] for log in self.folder.glob("**/*.log")
                              if not log.stem.isdigit()]  # those are RocksDB's
                raise Failure(f"it did not start: {'; '.join(last_lines)}")
            try:
                return self.is_ready()
            except (OSError, Failure):
                return False

        wait_until(is_ready, f"{self.name} is ready", START_SECONDS)

    def stop(self) -> None:
        if self.port:
            self.kill()
            shutil.rmtree(self.folder)
            self.port = 0

    def preloads(self) -> list[Path]:
        if not self.sync_ms:
            return []
        library = build("torc_slow_disk") / "libtorc_slow_disk.so"
        if not library.is_file():  # the loader would only warn
            raise Failure(f"{library} is not built")
        return [library]

    def spawn(self, *command: object) -> None:
        environment = dict(os.environ)
        if preloads := self.preloads():
            (self.folder / "slow-disk").write_text(f"{self.sync_ms}\n")
            environment |= {"LD_PRELOAD": ":".join(map(str, preloads)), "TORC_SLOW_DISK_FILE": str(self.folder / "slow-disk")}
        with open(self.folder / f"process{len(self._processes)}.log", "wb") as log:
            self._processes.append(subprocess.Popen([*DIES_WITH_PARENT, *map(str, command)], stdin=subprocess.DEVNULL,
                                                    stdout=log, stderr=log, env=environment, start_new_session=True))

    def connect(self, index: int = 0) -> Connection:
        return Connection((HOST, self.ports[index % len(self.ports)]), PATIENCE_SECONDS)

    def command(self, *words: object, index: int = 0) -> Any:
        with self.connect(index) as connection:
            reply = connection.command(*words)
        if isinstance(reply, ReplyError):
            raise Failure(f"{words[0]}: {reply}")
        return reply

    def tool(self, *words: object) -> list[object]:
        """The command line of `torc`."""
        return [built("torc"), "-c", f"{HOST}:{self.port}", *words]


class Torc(Server):
    default_torcd: Path | None = None  # of the clusters that name none; None: the daemon of this build

    def __init__(self, name: str = "torc", flags: Sequence[object] = (), size: int = 3, torcd: Path | None = None,
                 policy: str = "") -> None:
        super().__init__(name, flags)
        self.size = size
        self._policy = policy
        self._torcd = torcd
        self.cluster: Any = None

    def launch(self) -> None:
        programs = (self._torcd or self.default_torcd or built("torcd")).parent
        self.cluster = Cluster(Setup(self.folder, Loopback(self.port), programs, self.flags, self.preloads(), False,
                                     policy=self._policy))
        self.cluster.create(self.size, [])
        for daemon in self.daemons:
            daemon.slow_disk(self.sync_ms)

    def is_ready(self) -> bool:
        # A new daemon refuses writes until it has heard the clocks of the others.
        return bool(self.cluster.is_settled()) and all(self.command("HSET", "probe", "field", 1, index=index) is not None
                                                       for index in range(self.size)) and bool(self.command("DEL", "probe"))

    def has_ended(self) -> bool:
        return any(daemon.has_ended() for daemon in self.daemons)

    def kill(self) -> None:
        for daemon in self.cluster.daemons.values() if self.cluster else ():
            if not daemon.has_ended():
                daemon.kill()

    @property
    def daemons(self) -> list[Any]:
        return list(self.cluster.members())

    @property
    def ports(self) -> list[int]:
        return list(range(self.port, self.port + self.size))

    @property
    def pids(self) -> list[int]:
        return [daemon.pid for daemon in self.daemons]

    def status(self) -> dict[str, Any]:
        return self.cluster.status(self.daemons[0]) or {}

    def metric(self, name: str, daemons: Sequence[Any] = ()) -> float:
        """The sum over these daemons, or all, as it was up to a second ago."""
        pages = [fetch(daemon.address[1] + 200, "/metrics") for daemon in daemons or self.daemons]
        return sum(float(line.split()[1]) for page in pages for line in page.splitlines() if line.startswith(f"torc_{name} "))


class Valkey(Server):
    """No log is rewritten, since that would take the cores in the turns of other servers."""

    DURABLE = ("--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", 0,
               "--repl-diskless-sync-delay", 0, "--client-output-buffer-limit", "replica 0 0 0")

    def __init__(self, replicas: int = 2, flags: Sequence[object] = ()) -> None:
        super().__init__("Valkey" if replicas else "one Valkey", flags)
        self.size = 1 + replicas
        self.sync = "WAITAOF 1 1 0" if replicas else ""

    def launch(self) -> None:
        for index in range(self.size):
            self.spawn_valkey(index, *self.DURABLE, *(["--replicaof", HOST, self.port] if index else []))

    def spawn_valkey(self, index: int, *flags: object) -> None:
        (self.folder / str(index)).mkdir()
        self.spawn(installed("valkey"), "--bind", HOST, "--port", self.port + index, "--dir", self.folder / str(index),
                   "--save", "", *flags, *self.flags)

    def is_ready(self) -> bool:
        if self.command("INFO", "replication").count(b"state=online") != self.size - 1:
            return False
        with self.connect() as connection:
            replies = connection.pipeline([("SET", "probe", 1), ("DEL", "probe"), ("WAITAOF", 1, self.size - 1, 1000)])
        return bool(replies[2] == [1, self.size - 1])


class Kvrocks(Server):
    PROGRAM = shutil.which("kvrocks") or shutil.which("kvrocks", path=ROOT / "build/kvrocks/bin")

    @classmethod
    def if_installed(cls, *flags: object) -> list[Server]:
        return [cls("Kvrocks", flags)] if cls.PROGRAM else []

    def launch(self) -> None:
        self.spawn(self.PROGRAM, "--bind", HOST, "--port", self.port, "--dir", self.folder,
                   "--rocksdb.write_options.sync", "yes", *self.flags)


class Etcd(Server):
    size = 3

    def launch(self) -> None:
        peers = [f"http://{HOST}:{self.port + 100 + index}" for index in range(self.size)]
        for index, peer in enumerate(peers):
            url = f"http://{HOST}:{self.port + index}"
            self.spawn(installed("etcd"), "--name", f"e{index}", "--data-dir", self.folder / str(index),
                       "--initial-cluster", ",".join(f"e{i}={each}" for i, each in enumerate(peers)),
                       "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                       "--listen-client-urls", url, "--advertise-client-urls", url)

    def is_ready(self) -> bool:
        return self.leader_port() > 0

    def leader_port(self) -> int:
        for port in range(self.port, self.port + self.size):
            status = json.loads(fetch(port, "/v3/maintenance/status", b"{}"))
            if status.get("leader") == status["header"]["member_id"]:
                return port
        raise Failure("etcd has no leader")

    def revision(self) -> int:
        """It grows by one with each transaction."""
        return int(json.loads(fetch(self.port, "/v3/kv/range", b'{"key": "a2V5"}'))["header"]["revision"])

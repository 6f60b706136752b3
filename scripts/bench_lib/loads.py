"""Runs the load generators of tests/bench."""

import contextlib
import functools
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from .programs import ROOT, built, run, scratch, started
from .rows import ERRORS, RATE, Figures
from .servers import Server

CONNECTIONS = 50
VALUE = "0" * 86 + "@r"  # 100 bytes
NEW_KEYS = 10**14  # so many that none comes twice


def with_commas(ports: Sequence[int]) -> str:
    return ",".join(map(str, ports))


@functools.cache
def command_load() -> Path:
    program = scratch() / "command_load"
    run("cc", "-O2", "-Wall", "-Wextra", "-o", program, ROOT / "tests/bench/command_load.c", "-lhiredis")
    return program


@dataclass(frozen=True)
class Load:
    """Each connection repeats `text`, which counts as one request. Its words are those of tests/bench/command_load.c, and SYNC,
    where a server must wait for its replicas. With a `depth`, so many are in flight, and share a SYNC."""
    text: str
    seconds: float
    keys: int = 1
    connections: int = CONNECTIONS
    depth: int = 1
    allows_null: bool = False
    tracks: bool = False

    def __call__(self, server: Server) -> Figures:
        with self.started(server) as finish:
            return finish()

    @contextlib.contextmanager
    def started(self, server: Server, ports: Sequence[int] = ()) -> Iterator[Callable[[], Figures]]:
        text = " ; ".join([self.text.removesuffix(" SYNC")] * (self.depth - 1) + [self.text])
        # Among few writers, WAITAOF often waits up to a second for a replica's next report.
        sync = server.sync if self.connections >= CONNECTIONS else "WAIT 1 0"
        words = text.replace("SYNC", f"; {sync}" if server.sync else "").split()
        with started(command_load(), *["--nulls"] * self.allows_null, *["--tracking"] * self.tracks,
                     with_commas(ports or server.ports), self.connections, self.seconds, self.keys, *words) as finish:
            def figures() -> Figures:
                rate, p50, p99, errors = map(float, finish().split())
                return {RATE: rate * self.depth, "p50 ms": p50, "p99 ms": p99, ERRORS: errors}

            yield figures


def load_bench(words: str, depth: int, requests: int, server: Server, login: Sequence[object] = ()) -> Figures:
    """Of tests/bench/load_bench.cc. With 16 in flight it sends four times as many requests."""
    output = run(built("load_bench"), with_commas(server.ports), words + ",waitaof" * bool(server.sync), CONNECTIONS, depth,
                 requests * (4 if depth > 1 else 1), *login)
    rate, p50, p99, _ = map(float, output.split())
    return {RATE: rate, "p50 ms": p50, "p99 ms": p99}

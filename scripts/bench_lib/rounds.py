"""Measures rows: starts and prepares their servers, and lets them take turns."""

import contextlib
import statistics
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

from .programs import Failure, cpu_percents, say
from .rows import ERRORS, Figures, Options, Row
from .servers import PORTS_APART, Server

CALM_PERCENT, CALM_SECONDS_MAX = 25, 15


@dataclass
class Result:
    """By the names of the servers."""
    row: Row
    rounds: dict[str, list[Figures]] = field(default_factory=dict)
    failures: dict[str, str] = field(default_factory=dict)

    def medians(self, name: str) -> Figures:
        rounds = self.rounds.get(name) or [{}]
        return {figure: sum(each[figure] for each in rounds) if figure == ERRORS
                else statistics.median(each[figure] for each in rounds) for figure in rounds[0]}

    def servers_left(self) -> list[Server]:
        return [server for server in self.row.servers if server.name not in self.failures]

    @contextlib.contextmanager
    def attempt(self, server: Server) -> Iterator[None]:
        """A server that fails has no figure in this row."""
        try:
            yield
        except (Failure, OSError, subprocess.SubprocessError) as error:
            self.failures[server.name] = str(error)
            self.rounds.pop(server.name, None)
            say(f"  {server.name} FAILED: {error}")


def start_servers(result: Result, everyone: set[Server], base_port: int) -> None:
    """Also those anew that have died in an earlier row."""
    for server in result.row.servers:
        if server.port and server.has_ended():
            server.stop()
    new = [server for server in result.row.servers if not server.port]
    for server in new:
        taken = {each.port + index for each in everyone if each.port for index in range(each.size)}
        with result.attempt(server):
            server.start(next(port for port in range(base_port, base_port + 100, PORTS_APART)
                              if taken.isdisjoint(range(port, port + server.size))))
    for server in new:
        if server.name not in result.failures:
            with result.attempt(server):
                server.await_ready()
        if server.name in result.failures:
            server.stop()


def prepare(result: Result, server: Server) -> bool:
    """Returns whether there was anything to do."""
    steps = [step for step in result.row.steps if step not in server.done_steps]
    began = time.monotonic()
    with result.attempt(server):
        for step in steps:
            step(server)
            server.done_steps.add(step)
    if (seconds := time.monotonic() - began) > 1 and server.name not in result.failures:
        say(f"  {server.name} is prepared after {seconds:.0f} s")
    return bool(steps)


def await_calm(servers: list[Server]) -> None:
    """The compactions after a filling would take the cores in the turns of other servers."""
    pids = [pid for server in servers if not server.has_ended() for pid in server.pids]
    end = time.monotonic() + CALM_SECONDS_MAX
    while sum(cpu_percents(pids, 0.2)) > CALM_PERCENT and time.monotonic() < end:
        pass


def take_turns(result: Result, rounds: int) -> None:
    row = result.row
    for number in range(rounds):
        # Every second round goes backwards, so that a machine that slows down favours no server.
        for server in result.servers_left()[::-1 if number % 2 else 1]:
            with result.attempt(server):
                result.rounds.setdefault(server.name, []).append(row.measure(server))
    for name, turns in result.rounds.items():
        say(f"  {name}, {row.unit}: {' '.join(f'{figures[row.unit]:.6g}' for figures in turns)}")


def run_rows(rows: list[Row], options: Options, results: list[Result]) -> None:
    """Appends to `results`, so that the caller has the finished rows after an interrupt too."""
    everyone = {server for row in rows for server in row.servers}
    # Filling mostly waits for syncs, so the servers are filled side by side.
    pool = ThreadPoolExecutor()
    try:
        for index, row in enumerate(rows):
            say(row.title)
            result = Result(row)
            start_servers(result, everyone, options.base_port)
            fillings = [pool.submit(prepare, result, server) for server in result.servers_left()]
            if any([filling.result() for filling in fillings]):
                await_calm(result.servers_left())
            take_turns(result, row.rounds or options.rounds)
            results.append(result)
            for server in everyone.difference(*(later.servers for later in rows[index + 1:])):
                server.stop()
    finally:
        for server in everyone:
            server.stop()
        pool.shutdown()

"""How fast data moves to a fourth daemon, and what clients notice of it.

Three daemons hold random values of 10 kB. What the fourth has received is also copied into a new directory, without a network.
A Valkey Cluster, which keeps all in memory, reshards a quarter of the same values. For the latencies, redis-benchmark writes and reads.
"""

import contextlib
import re
import shutil
import time
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from chaos_lib.daemon import CLEANUP_GRACE

from ..fills import Fill
from ..programs import built, run, say, wait_until
from ..rows import Figures, Options, Parser, Row, Rows, add_number
from ..servers import HOST, Server, Torc, Valkey
from .scale import redis_benchmark

VALUE_BYTES = 10_000
DEFAULT_RATE, UNLIMITED = "16MiB/s", "100GB/s"
METRICS_SECONDS = 1.5  # they are renewed each second


class ValkeyCluster(Valkey):
    """Two primaries, of which the first has all slots."""

    def __init__(self) -> None:
        super().__init__(replicas=0)
        self.name, self.size = "Valkey Cluster", 2

    def launch(self) -> None:
        for index in range(self.size):
            self.spawn_valkey(index, "--cluster-enabled", "yes", "--cluster-port", self.port + 100 + index,
                              "--cluster-allow-replica-migration", "no")

    def at_second(self, *words: object) -> str:
        return run("redis-cli", "-p", self.port + 1, *words).strip()

    def is_ready(self) -> bool:
        if b"cluster_slots_assigned:0" in self.command("CLUSTER", "INFO"):
            self.at_second("PING")
            self.command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
            self.command("CLUSTER", "MEET", HOST, self.port + 1, self.port + 101)
        return "cluster_state:ok" in self.at_second("CLUSTER", "INFO") and b"cluster_state:ok" in self.command("CLUSTER", "INFO")

    def reshard(self) -> Figures:
        before, began = int(self.at_second("DBSIZE")), time.monotonic()
        run("redis-cli", "--cluster", "reshard", f"{HOST}:{self.port}", "--cluster-from", self.command("CLUSTER", "MYID").decode(),
            "--cluster-to", self.at_second("CLUSTER", "MYID"), "--cluster-slots", 4096, "--cluster-yes")
        return {"MB/s": (int(self.at_second("DBSIZE")) - before) * VALUE_BYTES / 1e6 / (time.monotonic() - began)}


def finish_move(torc: Torc) -> None:
    run(*torc.tool("migration", "--rate", UNLIMITED))
    wait_until(lambda: torc.status().get("settled") and torc.cluster.is_settled(), "the data has moved")


@contextlib.contextmanager
def newcomer(torc: Torc, rate: str) -> Iterator[Any]:
    """A fourth daemon, whose data has begun to move. Afterwards it leaves."""
    run(*torc.tool("migration", "--rate", rate))
    daemon = torc.cluster.add(4)
    try:
        daemon.start("--join", torc.daemons[0].peer)
        wait_until(lambda: any(each["name"] == daemon.name and each["state"] != "out" for each in torc.status().get("members", [])),
                   "the fourth daemon has joined", 60)
        yield daemon
    finally:
        finish_move(torc)
        run(*torc.tool("leave", daemon.name, "--yes"))
        wait_until(daemon.has_ended, "the fourth daemon has left")
        del torc.cluster.daemons[4]
        shutil.rmtree(daemon.folder)
        finish_move(torc)


def copy(torc: Torc, daemon: Any) -> tuple[float, float]:
    """The bytes that the daemon holds, and the milliseconds of a plain copy of them."""
    daemon.ask_to_stop()
    daemon.wait(60)
    held, ms = map(float, run(built("copy_bench"), daemon.data, torc.folder / "copy").split())
    shutil.rmtree(torc.folder / "copy")
    daemon.start()
    return held, ms


def move(server: Server) -> Figures:
    if isinstance(server, ValkeyCluster):
        return server.reshard()
    assert isinstance(server, Torc)
    with newcomer(server, UNLIMITED) as daemon:
        finish_move(server)
        time.sleep(METRICS_SECONDS)
        times = re.findall(r"moving data: done after (\d+) ms", (server.daemons[0].folder / "torcd.log").read_text())
        moved = server.metric("copied_bytes_total", [daemon])
        held, copy_ms = copy(server, daemon)
    return {"MB/s": moved / 1000 / int(times[-1]), "a plain copy, MB/s": held / 1000 / copy_ms, "bytes moved over held": moved / held}


def sent_again(values: int, torc: Torc) -> Figures:
    sources = torc.daemons
    time.sleep(METRICS_SECONDS)
    before = torc.metric("served_bytes_total", sources)
    with newcomer(torc, DEFAULT_RATE) as daemon:
        wait_until(lambda: torc.metric("served_bytes_total", sources) - before > values * VALUE_BYTES / 4, "a third has moved")
        daemon.kill()
        daemon.start()
        finish_move(torc)
        time.sleep(METRICS_SECONDS)
        return {"MB": (torc.metric("served_bytes_total", sources) - before - copy(torc, daemon)[0]) / 1e6}


def latencies(clients: int, requests: int, torc: Torc) -> Figures:
    turns = {command: redis_benchmark(torc, command, requests, f"-c {clients} -d 100 -r 100000") for command in ("SET", "GET")}
    return {f"{command} {name}": figures[name] for command, figures in turns.items() for name in ("p50 ms", "p99 ms")}


def add_options(parser: Parser) -> None:
    add_number(parser, "--values", 40_000, "in the cluster")
    add_number(parser, "--clients", 2, "connections that measure the latencies")


def rows(options: Options) -> Rows:
    torc, fill = Torc(flags=options.flags), Fill(options.values, "SET random:@k @v", value_bytes=VALUE_BYTES)
    requests = max(options.values // 7, 4 * options.clients)  # so few that they end before the move does

    def during_move(rate: str, requests: int, torc: Torc) -> Figures:
        with newcomer(torc, rate):
            figures = latencies(options.clients, requests, torc)
            if not torc.status().get("transition"):
                say("  the data had moved before the clients were done: give more --values")
            return figures

    def during_cleanup(torc: Torc) -> Figures:
        with newcomer(torc, UNLIMITED):
            finish_move(torc)
            time.sleep(CLEANUP_GRACE)
            return latencies(options.clients, requests, torc)

    # The first Valkey has slots for no more rounds.
    yield Row("a move without a rate limit", [torc, ValkeyCluster()], move, [fill], unit="MB/s", rounds=min(options.rounds, 4))
    yield Row("sent again after a kill -9 of the new daemon", [torc], partial(sent_again, options.values), [fill], unit="MB")
    moments: list[tuple[str, Callable[[Torc], Figures]]] = [
        ("at rest", partial(latencies, options.clients, requests)),
        ("during a move at the default rate", partial(during_move, DEFAULT_RATE, requests)),
        ("during a move without a limit", partial(during_move, UNLIMITED, requests // 4)),
        ("during the cleanup", during_cleanup)]
    for title, measure in moments:
        yield Row(f"latency {title}", [torc], measure, [fill], unit="SET p50 ms")

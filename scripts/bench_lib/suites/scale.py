"""More cores, larger values and more connections, by redis-benchmark at one daemon.

"cores" has 50 connections with 16 requests in flight; the client may use all cores. "values" has 50 connections with one request
each, and "connections" values of 100 bytes. A turn is a number of requests, not of seconds.
"""

import contextlib
import os
from functools import partial
from pathlib import Path

from ..programs import cpu_seconds, run
from ..rows import RATE, Figures, Options, Parser, Row, Rows, add_number, slowed, torc_beside
from ..servers import Server, Torc, Valkey

TURN_BYTES_MAX = 500_000_000


def redis_benchmark(server: Server, command: str, requests: int, flags: str) -> Figures:
    fields = run("redis-benchmark", "-p", server.port, "-t", command, "-n", requests, "--csv", *flags.split()).split("\n")[-2].split(",")
    return {name: float(fields[index].strip('"')) for name, index in [(RATE, 1), ("p50 ms", 4), ("p99 ms", 6)]}


def measure(command: str, requests: int, flags: str, cores: list[int], server: Server) -> Figures:
    for pid in server.pids:
        Path(f"/proc/{pid}/clear_refs").write_text("5")  # the peak counts from here on
        for thread in os.listdir(f"/proc/{pid}/task"):
            with contextlib.suppress(ProcessLookupError):
                os.sched_setaffinity(int(thread), cores)
    before = cpu_seconds(*server.pids)
    figures = redis_benchmark(server, command, requests, flags)
    peaks = [int(Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0]) for pid in server.pids]
    return figures | {"CPU µs": 1e6 * (cpu_seconds(*server.pids) - before) / requests, "peak MiB of a daemon": max(peaks) / 1024}


def add_options(parser: Parser) -> None:
    add_number(parser, "--requests", 100_000, "of a turn; four times as many for cores, fewer of large values")


def rows(options: Options) -> Rows:
    cores = sorted(os.sched_getaffinity(0))

    def pair(title: str, servers: list[Server], requests: int, flags: str, core_count: int = len(cores)) -> Rows:
        write = partial(measure, "SET", requests, flags, cores[:core_count])
        yield Row(f"SET, {title}", servers, write)
        yield Row(f"GET, {title}", servers, partial(measure, "GET", requests, flags, cores[:core_count]), [write])

    for size in (1, 3):
        torc = slowed(options, Torc(flags=options.flags, size=size))
        for count in (2**power for power in range(len(cores).bit_length())):
            yield from pair(f"daemons: {size}, cores: {count}", torc, 4 * options.requests, "-c 50 -d 100 -r 100000 -P 16", count)
    servers = torc_beside(options, Valkey(replicas=0, flags=["--maxclients", 10_100]))
    for size in (100, 1000, 10_000, 100_000, 1_000_000, 8_000_000):
        yield from pair(f"values of {size:,} bytes", servers, min(options.requests, TURN_BYTES_MAX // size), f"-c 50 -d {size} -r 100")
    for count in (1, 50, 1000, 10_000):
        yield from pair(f"connections: {count:,}", servers, options.requests, f"-c {count} -d 100 -r 100000")

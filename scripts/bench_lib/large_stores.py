"""The rows of `bench size --long`: stores that are many times as large as the memory of their server."""

import contextlib
import functools
import itertools
import os
import shutil
import time
from dataclasses import dataclass
from pathlib import Path

from .fills import DIGITS, Fill
from .loads import Load
from .programs import built, cpu_seconds, run, scratch, wait_until
from .rows import RATE, Figures, Options, Row, Rows, at_most
from .servers import Kvrocks, Server, Torc

RECORD_BYTES = {"small": 120, "json": 4020}  # of a key and its value, as tests/bench/size_fill.cc makes them
LEVELS = ["0", "1", "2"]  # its folders
FILL_SECONDS = 4 * 3600
FIRST_KEY = "value:" + "0" * DIGITS
LIGHT_RATE = 100  # SETs a second
FIRST_PASS_SECONDS = 6  # after its start, a daemon begins to read its data within this time
EXPIRING_BYTES = 100_000  # of one value
# With its memtables, Kvrocks can then take about 1 GiB. It keeps no old logs, which only its replicas would need.
KVROCKS_FLAGS = ["--rocksdb.block_cache_size", 512, "--rocksdb.wal_ttl_seconds", 0, "--rocksdb.wal_size_limit_mb", 0]
KIB_READ, MB_READ, CPU, PEAK = "KiB read for one", "MB read per second", "% of a core", "MiB"


class LargeTorc(Torc):
    """Daemons of 1 GiB. With `grouped` every cluster places keys alike, so all can take the same tables."""

    def __init__(self, options: Options, size: int) -> None:
        super().__init__(flags=["--memory", "1GiB", "--policy", "grouped", *options.flags], size=size)

    def is_ready(self) -> bool:
        # A probe would leave a key among those of the tables, and keep one of these out of its level.
        return bool(self.cluster.is_settled())


@dataclass(frozen=True)
class Data:
    """As a step, it fills a server: Kvrocks by commands, and torc with tables, which is many times quicker."""
    kind: str
    megabytes: int
    folder: Path | None  # keeps the tables

    @property
    def keys(self) -> int:
        return self.megabytes * 10**6 // RECORD_BYTES[self.kind]

    def __call__(self, server: Server) -> None:
        if isinstance(server, Torc):
            self.give_tables(server, [LEVELS])
            await_answer(server)
        else:
            run("bash", "-o", "pipefail", "-c", '"$0" commands "$1" "$2" | redis-cli -p "$3" --pipe --pipe-timeout 0',
                built("size_fill"), self.kind, self.keys, server.port, seconds=FILL_SECONDS)

    def tables(self) -> Path:
        path = (self.folder or scratch()) / f"{self.kind}-{self.megabytes}"
        if not path.exists():
            unfinished = path.with_suffix(".unfinished")
            run(built("size_fill"), "tables", self.kind, self.keys, unfinished, seconds=FILL_SECONDS)
            unfinished.rename(path)
        return path

    def give_tables(self, torc: Torc, levels_by_daemon: list[list[str]]) -> None:
        """Stops the daemons meanwhile. They share the tables by hard links."""
        tables, daemons = self.tables(), torc.daemons
        torc.cluster.stop()
        for daemon, levels in zip(daemons, levels_by_daemon, strict=True):
            links = shutil.copytree(tables, daemon.folder / "tables", copy_function=os.link)
            run(built("size_fill"), "ingest", daemon.data, *(links / level for level in levels))
            shutil.rmtree(links)
        for daemon in daemons:
            daemon.start()


def await_answer(server: Server) -> float:
    def answers() -> bool:
        with contextlib.suppress(OSError), server.connect() as connection:
            return isinstance(connection.command("GET", FIRST_KEY), bytes)
        return False

    return wait_until(answers, f"{server.name} answers a GET")


def counter(server: Server, file: str, name: str) -> int:
    """From a file of proc(5)."""
    lines = Path(f"/proc/{server.pids[0]}/{file}").read_text(encoding="ascii").splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(f"{name}:"))


def disk_bytes(server: Server) -> int:
    total = 0
    for path in server.folder.glob("**/*"):
        with contextlib.suppress(FileNotFoundError):  # tables come and go
            total += path.stat().st_size
    return total


def drop_from_kernel_cache(server: Server) -> None:
    for path in server.folder.glob("**/*.sst"):
        with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def sets(data: Data, seconds: int, server: Server) -> Figures:
    value = server.command("GET", FIRST_KEY).decode()[:-DIGITS] + "@r"
    return Load(f"SET value:@k {value}", seconds, data.keys, depth=16)(server)


def gets(data: Data, seconds: int, server: Server) -> Figures:
    return Load("GET value:@k", seconds, data.keys, depth=16)(server)


def gets_from_disk(data: Data, seconds: int, server: Server) -> Figures:
    """All that the server reads meanwhile counts, also for its background work."""
    drop_from_kernel_cache(server)
    from_disk, from_kernel = counter(server, "io", "read_bytes"), counter(server, "io", "rchar")
    rate = gets(data, seconds, server)[RATE]
    return {KIB_READ: (counter(server, "io", "read_bytes") - from_disk) / 1024 / (rate * seconds),
            "KiB asked of the kernel": (counter(server, "io", "rchar") - from_kernel) / 1024 / (rate * seconds), RATE: rate}


def peak_memory(server: Server) -> Figures:
    return {PEAK: counter(server, "status", "VmHWM") / 1024, "MB on disk": disk_bytes(server) / 1e6}


def restart(server: Server) -> Figures:
    server.kill()
    began = time.monotonic()
    if isinstance(server, Torc):
        server.daemons[0].start()
    else:
        server.launch()
    return {"seconds": await_answer(server) - began}


def write_lightly(data: Data, seconds: int, server: Server) -> None:
    began = time.monotonic()
    with server.connect().stay() as connection:
        value = connection.command("GET", FIRST_KEY)
        for count in itertools.takewhile(lambda _: time.monotonic() < began + seconds, itertools.count()):
            connection.command("SET", f"value:{count % data.keys:0{DIGITS}}", value)
            time.sleep(max(0, began + count / LIGHT_RATE - time.monotonic()))


@functools.cache
def background_work(data: Data, seconds: int, server: Server) -> Figures:
    write_lightly(data, FIRST_PASS_SECONDS, server)
    read, cpu = counter(server, "io", "rchar"), cpu_seconds(*server.pids)
    write_lightly(data, seconds, server)
    return {MB_READ: (counter(server, "io", "rchar") - read) / 1e6 / seconds, CPU: 100 * (cpu_seconds(*server.pids) - cpu) / seconds}


def expire(data: Data, patience: int, torc: Torc) -> Figures:
    """Values of a quarter of the data's size expire, and a pass is asked for. It ends when nine tenths of their space are back."""
    before, expiring = disk_bytes(torc), data.megabytes * 10**6 // 4
    fill = Fill(expiring // EXPIRING_BYTES, "SET short:@k @v EX 2", value_bytes=EXPIRING_BYTES)
    fill(torc)
    fill.file().unlink()
    time.sleep(2)
    began = time.monotonic()
    torc.command("TORC.REPAIR")
    while (left := disk_bytes(torc) - before) > expiring / 10 and time.monotonic() < began + patience:
        time.sleep(1)
    return {"seconds": time.monotonic() - began, "% of their space not back": 100 * max(left, 0) / expiring,
            "peak MiB": peak_memory(torc)[PEAK]}


def find_difference(data: Data, patience: int, torc: Torc) -> Figures:
    """One of three daemons lacks a key of the partition that is compared last. The time is from their start."""
    data.give_tables(torc, [[*LEVELS, "extra"], [*LEVELS, "extra"], LEVELS])
    began = time.monotonic()
    await_answer(torc)

    def is_healed() -> bool:
        time.sleep(1)
        with contextlib.suppress(OSError):  # the other daemons may still be starting
            return torc.metric("healed_records_total") > 0
        return False

    return {"seconds": wait_until(is_healed, "the difference is mended", patience) - began,
            "CPU seconds of a daemon": cpu_seconds(*torc.pids) / torc.size, "peak MiB": peak_memory(torc)[PEAK]}


def long_rows(options: Options) -> Rows:
    for kind, megabytes in itertools.product(RECORD_BYTES, options.megabytes):
        data = Data(kind, megabytes, options.tables)
        torc = LargeTorc(options, 1)
        compression = "lz4" if kind == "json" else "no"  # Kvrocks compresses only if it is told to
        both = [torc, *([] if options.alone else Kvrocks.if_installed(*KVROCKS_FLAGS, "--rocksdb.compression", compression))]
        row = functools.partial(Row, servers=both, steps=[data])
        name = f"{megabytes:,} MB {kind}"
        background = functools.partial(background_work, data, 10 * options.seconds)
        # The writes come first, so that the reads also have to pass memtables and new tables.
        yield row(f"{name}: SET", measure=functools.partial(sets, data, options.seconds))
        yield row(f"{name}: GET", measure=functools.partial(gets, data, options.seconds))
        yield row(f"{name}: GET from the disk", measure=functools.partial(gets_from_disk, data, options.seconds), goal=at_most(32),
                  unit=KIB_READ)
        yield row(f"{name}: peak memory", measure=peak_memory, goal=at_most(1024), unit=PEAK, rounds=1)
        yield row(f"{name}: restart after kill -9", measure=restart, unit="seconds", rounds=1)
        yield row(f"{name}: background reads under light writes", measure=background, unit=MB_READ, rounds=1)
        yield row(f"{name}: background CPU under light writes", measure=background, unit=CPU, rounds=1)
        yield row(f"{name}: expired values give back their space", servers=[torc], unit="seconds", rounds=1,
                  measure=functools.partial(expire, data, options.patience))
        yield Row(f"{name}: repair finds a difference", [LargeTorc(options, 3)], unit="seconds", rounds=1,
                  measure=functools.partial(find_difference, data, options.patience))

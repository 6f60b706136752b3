"""What touches all keys: import, SCAN, export, backup, restore and FLUSHALL, each once.

Values have 100 random bytes. Valkey imports by `redis-cli --pipe`, is exported by `torc export` too, and has SAVE and the loading
of that file as its backup and restore. A restore goes into new servers.
"""

import time
from collections.abc import Callable
from pathlib import Path

from chaos_lib.resp import ReplyError

from ..fills import Strings, pipe
from ..programs import Failure, run, scratch
from ..rows import Figures, Options, Parser, Row, Rows, Step, add_number, at_most
from ..servers import Server, Torc, Valkey

SECONDS = "seconds"


def expect(what: str, found: int, wanted: int) -> None:
    if found != wanted:
        raise Failure(f"{what} has {found} keys, not {wanted}")


def scan(server: Server, keys: int) -> None:
    cursor, found = b"0", 0
    with server.connect() as connection:
        while True:
            reply = connection.command("SCAN", cursor, "COUNT", 1000)
            if isinstance(reply, ReplyError):
                raise Failure(f"SCAN: {reply}")
            cursor, found = reply[0], found + len(reply[1])
            if cursor == b"0":
                return expect("the SCAN", found, keys)


def export(server: Server) -> None:
    with open(server.folder / "export", "wb") as file:
        run(*server.tool("export"), stdout=file)


def saved(server: Server) -> Path:
    """Where its backup outlives it."""
    return scratch() / f"backup of {server.name}"


def back_up(server: Server) -> None:
    if isinstance(server, Torc):
        run(*server.tool("backup", "bench"))
        saved(server).mkdir()
        for daemon in server.daemons:
            (daemon.data / "backups/bench").rename(saved(server) / daemon.name)
    else:
        server.command("SAVE")
        (server.folder / "0/dump.rdb").rename(saved(server))


def restore(server: Server) -> None:
    if isinstance(server, Torc):
        run(*server.tool("restore", *sorted(saved(server).iterdir())))
    else:
        saved(server).rename(server.folder / "0/dump.rdb")
        server.command("DEBUG", "RELOAD", "NOSAVE")


def flush(server: Server) -> None:
    server.command("FLUSHALL")


def timed(step: Step, counts_as: Step | None = None) -> Callable[[Server], Figures]:
    """The later rows that need this step find it done."""
    def measure(server: Server) -> Figures:
        began = time.monotonic()
        step(server)
        server.done_steps.add(counts_as or step)
        return {SECONDS: time.monotonic() - began}

    return measure


def add_options(parser: Parser) -> None:
    add_number(parser, "--keys", 3_000_000, "the goals are for the default")


def rows(options: Options) -> Rows:
    servers = [Torc(flags=options.flags), Valkey(replicas=0, flags=["--enable-debug-command", "local"])]
    strings = Strings(options.keys)

    def import_file(server: Server) -> None:
        if isinstance(server, Torc):
            run(*server.tool("import", strings.sets.file()))
        else:
            pipe([strings.sets.file()], server.ports)

    def restore_anew(server: Server) -> Figures:
        port = server.port
        server.stop()
        server.start(port)
        server.await_ready()
        figures = timed(restore, counts_as=strings)(server)
        last = min(options.keys, 100)
        expect("a sample", server.command("EXISTS", *(f"value:{options.keys - 1 - key:014}" for key in range(last))), last)
        return figures

    def row(title: str, measure: Callable[[Server], Figures], *steps: Step, seconds_max: float = 0) -> Row:
        return Row(title, servers, measure, steps, at_most(seconds_max) if seconds_max else None, SECONDS, rounds=1)

    yield row(f"import of {options.keys:,} keys", timed(import_file, counts_as=strings), lambda _: strings.sets.file())
    yield row("a whole SCAN, with COUNT 1000", timed(lambda server: scan(server, options.keys)), strings, seconds_max=8)
    yield row("export", timed(export), strings)
    yield row("backup", timed(back_up), strings)
    yield row("restore", restore_anew, strings, back_up)
    yield row("FLUSHALL", timed(flush), strings, seconds_max=1)
    yield row("a SCAN after the FLUSHALL, which finds one key", timed(lambda server: scan(server, 1)),
              strings, flush, lambda server: server.command("SET", "new", 1), seconds_max=1)

"""Steps that fill a server. Small commands go through a file and `redis-cli --pipe`, large ones through one connection."""

import contextlib
import ctypes
import functools
import hashlib
import itertools
import random
import threading
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from chaos_lib.resp import Connection, ReplyError

from .programs import Failure, scratch, started
from .servers import Server, Torc, reply_at

ELEMENTS_AT_ONCE = 50_000  # with 1000 in a command, torc takes three times as long
COMMANDS_AT_ONCE = 1000
TRIES_MAX = 20
DIGITS = 14  # as in command_load

_writing = threading.Lock()  # servers are filled side by side, from the same files
_sorting = threading.Lock()


def pipe(files: Sequence[Path], ports: Sequence[int]) -> None:
    with contextlib.ExitStack() as stack:
        for finish in [stack.enter_context(started("redis-cli", "-p", port, "--pipe", "--pipe-timeout", 0, stdin=file))
                       for file, port in zip(files, itertools.cycle(ports))]:
            finish()


def send_large(command: bytes, connection: Connection) -> None:
    """One at a time, and again if need be: a busy daemon refuses a large command that has waited too long."""
    for _ in range(TRIES_MAX):
        connection.send(command)
        reply = reply_at(connection)
        if not isinstance(reply, ReplyError):
            return
        if reply.word != "UNAVAILABLE":
            break
    raise Failure(f"the filling is refused: {reply}")


@functools.cache
def in_stored_order(count: int) -> list[int]:
    """The numbers of the names e:@k, by the hash that orders a hash or set in torc (storage/types/tree_layout.cc). In any other order
    nearly each element of millions would cost a page of its own, and the filling take an hour."""
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    xxh3.restype = ctypes.c_uint64
    return sorted(range(count), key=lambda number: int(xxh3(b"e:%0*d" % (DIGITS, number), 2 + DIGITS)) % 2**48)


@dataclass(frozen=True)
class Fill:
    """The command `each` for the numbers below `count`, in ascending order. With `into`, `each` are arguments, which follow that
    command many at a time. A word may end in @k, the number, in @i, its place, or in @v, random bytes."""
    count: int
    each: str
    into: str = ""
    value_bytes: int = 100
    is_by_hash: bool = False  # in place of the ascending order

    def __call__(self, server: Server) -> None:
        if self.into:
            with server.connect().stay() as connection:
                for command in self._chunks(range(self.count), ELEMENTS_AT_ONCE):
                    send_large(command, connection)
        else:
            pipe([self.file(part, len(server.ports)) for part in range(len(server.ports))], server.ports)

    def file(self, part: int = 0, parts: int = 1) -> Path:
        path = scratch() / hashlib.sha1(f"{self} {part} {parts}".encode()).hexdigest()
        with _writing:
            if not path.exists():
                numbers = range(self.count * part // parts, self.count * (part + 1) // parts)
                with open(path, "wb") as file:
                    file.writelines(self._chunks(numbers, COMMANDS_AT_ONCE))
        return path

    def _chunks(self, numbers: range, size: int) -> Iterator[bytes]:
        return (self._commands(numbers[first:first + size]) for first in range(0, len(numbers), size))

    def _commands(self, numbers: range) -> bytes:
        """One format for the whole chunk: encoding word by word would take longer than the servers do."""
        into, each = self.into.split(), self.each.split()
        if into:
            text = f"*{len(into) + len(each) * len(numbers)}\r\n{self._format(into)}{self._format(each) * len(numbers)}"
        else:
            text = f"*{len(each)}\r\n{self._format(each)}" * len(numbers)
        with _sorting:
            known = {"@i": numbers, "@k": in_stored_order(self.count)[numbers.start:numbers.stop] if self.is_by_hash else numbers}
        columns: list[Sequence[object]] = [
            [random.randbytes(self.value_bytes) for _ in numbers] if word.endswith("@v") else known[word[-2:]]
            for word in each if word.endswith(("@k", "@i", "@v"))]
        return text.encode() % tuple(itertools.chain.from_iterable(zip(*columns, strict=True)))

    def _format(self, words: list[str]) -> str:
        sizes = {"@k": DIGITS - 2, "@i": DIGITS - 2, "@v": self.value_bytes - 2}
        text = "".join(f"${len(word) + sizes.get(word[-2:], 0)}\r\n{word}\r\n" for word in words)
        return text.replace("@i\r", "@k\r").replace("@k\r", f"%0{DIGITS}d\r").replace("@v\r", "%b\r")


@dataclass(frozen=True)
class Strings:
    """The keys value:@k with 100 random bytes, in the way that is quickest for the server."""
    count: int

    @property
    def sets(self) -> Fill:
        return Fill(self.count, "SET value:@k @v")

    def __call__(self, server: Server) -> None:
        (self.sets if isinstance(server, Torc) else Fill(self.count, "value:@k @v", into="MSET"))(server)


@dataclass(frozen=True)
class Script:
    """Loads a Lua script. As text, it is the command that runs it."""
    lua: str

    def __call__(self, server: Server) -> None:
        server.command("SCRIPT", "LOAD", self.lua)

    def __str__(self) -> str:
        return f"EVALSHA {hashlib.sha1(self.lua.encode()).hexdigest()}"


def collection(kind: str, size: int) -> Fill:
    """The key KIND:SIZE, whose elements e:@k have 16 bytes."""
    add, each = {"hash": ("HSET", "e:@k v:@k"), "set": ("SADD", "e:@k"), "zset": ("ZADD", "@i e:@k"), "list": ("RPUSH", "e:@k")}[kind]
    return Fill(size, each, into=f"{add} {kind}:{size}", is_by_hash=kind != "list")


def counters(count: int) -> Fill:
    return Fill(count, "SET counter:@k 0")


def small_hashes(count: int) -> Fill:
    return Fill(count, "HSET hash:@k " + " ".join(f"field:{digit} v:@k" for digit in range(10)))

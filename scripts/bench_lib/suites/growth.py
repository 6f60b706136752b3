"""By what factor a job takes longer when it is ten times as large: 10 if the work grows as the job does, 100 with its square.

A job is either so many commands on a collection of as many elements, or one command on all of its elements. It is sent as it is
(many commands as one pipeline), in MULTI, and as a script; to a daemon that has the collection's pages in its cache, and to one that
has none ("cold"). The first figure is the worst of these six factors, and the last the longest time.
"""

import itertools
import time
from dataclasses import dataclass
from functools import partial

from chaos_lib.resp import ReplyError, encode

from ..programs import Failure
from ..rows import Figures, Options, Parser, Row, Rows, add_number, at_most, torc_beside
from ..servers import Server

FACTOR = "factor"
FILLING, MEASURED = 0, 1  # daemons; one caches only the collections that its own clients use

# In commands, K is the key and H half the number of elements. A # ends a word, and counts from 1.
FILLS = {
    "list": "RPUSH K e:#", "hash": "HSET K e:# v:#", "set": "SADD K e:#", "zset": "ZADD K # e:#", "string": "APPEND K e:#",
    "stream": "XADD K # f v:#", "pending": "XADD K # f v:#", "consumers": "XADD K # f v:#;XREADGROUP GROUP g c:# STREAMS K >",
}
MANY = [
    ("list", "RPUSH K n:#;LINDEX K -1"), ("list", "RPOPLPUSH K K"), ("list", "LSET K H n:#"), ("list", "LPOP K"),
    ("hash", "HSET K n:# v;HGET K e:#"), ("hash", "HEXPIRE K 1000 FIELDS 1 e:#"), ("set", "SADD K n:#;SREM K e:#"), ("set", "SPOP K"),
    ("zset", "ZINCRBY K H e:#;ZRANK K e:#"), ("zset", "ZPOPMIN K"), ("stream", "XADD K MAXLEN H * f v"),
    ("stream", "XREADGROUP GROUP g c COUNT 1 STREAMS K >;XACK K g #"), ("string", "APPEND K n:#;SETBIT K # 1"),
]
ONE = [
    ("list", "LRANGE K 0 -1"), ("list", "LTRIM K 0 H"), ("list", "LREM K 0 e:1"), ("list", "SORT K ALPHA"), ("hash", "HGETALL K"),
    ("set", "SPOP K H"), ("set", "SUNIONSTORE K K K"), ("zset", "ZRANGE K 0 -1"), ("zset", "ZREMRANGEBYRANK K H -1"),
    ("stream", "XREADGROUP GROUP g c STREAMS K >"), ("stream", "XTRIM K MAXLEN H"), ("pending", "XREADGROUP GROUP g c STREAMS K 0"),
    ("pending", "XGROUP DELCONSUMER K g c"), ("pending", "XGROUP DESTROY K g"), ("consumers", "XINFO CONSUMERS K g"),
    ("consumers", "XPENDING K g"),
]

_copies = itertools.count()


@dataclass(frozen=True)
class Job:
    text: str  # commands between semicolons
    times: int
    size: int
    key: str

    def words(self) -> list[list[str]]:
        known = {"K": self.key, "H": str(self.size // 2)}
        return [[known.get(word, word) for word in command.split()] for command in self.text.split(";")]

    def commands(self) -> list[list[str]]:
        words = self.words()
        return [[word.replace("#", str(number)) for word in command] for number in range(1, self.times + 1) for command in words]

    def multi(self) -> list[list[str]]:
        return [["MULTI"], *self.commands(), ["EXEC"]]

    def script(self) -> list[list[str]]:
        def argument(word: str) -> str:
            return "KEYS[1]" if word == self.key else f"'{word[:-1]}' .. i" if word.endswith("#") else f"'{word}'"

        calls = " ".join(f"redis.call({', '.join(map(argument, command))})" for command in self.words())
        return [["EVAL", f"for i = 1, {self.times} do {calls} end", "1", self.key]]


def seconds_for(server: Server, daemon: int, commands: list[list[str]]) -> float:
    request = b"".join(encode(*command) for command in commands)
    replies: list[object] = []
    with server.connect(daemon).stay() as connection:
        began = time.monotonic()
        connection.send(request)
        while len(replies) < len(commands):
            replies += connection.receive()
        seconds = time.monotonic() - began
    for reply in replies + (replies[-1] if isinstance(replies[-1], list) else []):
        if isinstance(reply, ReplyError):
            raise Failure(f"{' '.join(commands[0])[:60]}: {reply}")
    return seconds


@dataclass(frozen=True)
class Original:
    """The key of which each job gets a copy."""
    kind: str
    size: int

    def __str__(self) -> str:
        return f"{self.kind}:{self.size}"

    def __call__(self, server: Server) -> None:
        if FILLS[self.kind].startswith("XADD"):
            server.command("XGROUP", "CREATE", str(self), "g", 0, "MKSTREAM", index=FILLING)
        seconds_for(server, FILLING, Job(FILLS[self.kind], self.size, self.size, str(self)).commands())
        if self.kind == "pending":
            server.command("XREADGROUP", "GROUP", "g", "c", "STREAMS", str(self), ">", index=FILLING)


def measure(originals: list[Original], text: str, is_many: bool, server: Server) -> Figures:
    factors: Figures = {}
    longest = 0.0
    for (heading, form), is_cold in itertools.product(
            [("as it is", Job.commands), ("MULTI", Job.multi), ("script", Job.script)], [False, True]):
        times = []
        for original in originals:
            job = Job(text, original.size if is_many else 1, original.size, f"copy:{next(_copies)}")
            server.command("COPY", str(original), job.key, index=FILLING)
            if not is_cold:
                server.command("DUMP", job.key, index=MEASURED)
            times.append(seconds_for(server, MEASURED, form(job)))
            server.command("DEL", job.key, index=FILLING)
        factors[heading + ", cold" * is_cold] = times[1] / times[0]
        longest = max(longest, *times)
    return {FACTOR: max(factors.values()), **factors, "longest, ms": 1000 * longest}


def add_options(parser: Parser) -> None:
    add_number(parser, "--elements", 2000, "of the smaller job")
    parser.set_defaults(rounds=1)


def rows(options: Options) -> Rows:
    servers = torc_beside(options)
    for is_many, jobs in [(True, MANY), (False, ONE)]:
        for kind, text in jobs:
            originals = [Original(kind, size) for size in (options.elements, 10 * options.elements)]
            title = f"{'many' if is_many else 'one'}: {text.replace(';', ', ')}"
            yield Row(title, servers, partial(measure, originals, text, is_many), originals, at_most(20), FACTOR)
